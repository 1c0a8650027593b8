package plan

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
)

// Files holds the contents of certificate, key, CA and secret files, by path.
type Files map[string][]byte

// ReadFiles reads the files that a configuration refers to. The error is a config.Problems.
func ReadFiles(cfg *config.Config) (Files, error) {
	c := &compiler{cfg: cfg, files: make(Files)}
	for _, f := range cfg.NamedFiles() {
		if _, done := c.files[f.File]; done {
			continue
		}
		content, err := textfile.ReadTextOrDER(f.File, textfile.MaxSize)
		if path, ok := errors.AsType[*fs.PathError](err); ok {
			err = path.Err
		}
		if c.files[f.File] = content; err != nil {
			c.fail(f.At, fmt.Sprintf("%s cannot be read: %v", f.File, err), "")
		}
	}
	if len(c.problems) > 0 {
		return nil, c.problems
	}
	return c.files, nil
}
