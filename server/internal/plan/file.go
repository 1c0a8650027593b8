package plan

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/file/textfile"
)

// Files are the contents of certificate, key and CA files by path.
type Files map[string][]byte

// ReadFiles reads the files that a configuration names. The error is a config.Problems.
func ReadFiles(cfg *config.Config) (Files, error) {
	contents := make(Files)
	var problems config.Problems
	read := func(at, file string) {
		if _, done := contents[file]; done {
			return
		}
		b, err := readFile(file)
		if err != nil {
			where, line, col := cfg.Position(at)
			problems = append(problems, config.Problem{
				File: where, Line: line, Col: col, Path: at, Message: fmt.Sprintf("%s cannot be read: %v", file, err),
			})
		}
		contents[file] = b
	}
	for _, f := range cfg.NamedFiles() {
		read(f.At, f.File)
	}
	if len(problems) > 0 {
		return nil, problems
	}
	return contents, nil
}

// readFile reads a file that a configuration names. The error does not contain the path.
func readFile(file string) ([]byte, error) {
	b, err := textfile.ReadTextOrDER(file, textfile.MaxSize)
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err
	}
	return b, err
}
