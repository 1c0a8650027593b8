package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"time"
)

// errNoProfile is returned if weir has no profiling endpoint.
var errNoProfile = errors.New("weir has no profiling endpoint: build it with -tags profiling")

// profile saves a CPU profile of weir in dir, from a turn of its own.
func profile(ctx context.Context, s *stage, in instance, dir string) error {
	const duration = 3 * time.Second
	saved := make(chan error, 1)
	go func() {
		saved <- saveProfile(ctx, "http://"+in.at.Admin, filepath.Join(dir, s.name+".pprof"), duration)
	}()
	_, err := s.turn(ctx, in, duration)
	return errors.Join(err, <-saved)
}

// saveProfile records a CPU profile for the duration d, at least a second, and writes it to a file.
func saveProfile(ctx context.Context, admin, path string, d time.Duration) error {
	url := fmt.Sprintf("%s/debug/pprof/profile?seconds=%d", admin, max(int(d/time.Second), 1))
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errNoProfile
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("profile: %w", err)
	}
	return os.WriteFile(path, text, 0o644)
}
