package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// FirstRelease is the commit with stored data of format 1.
const FirstRelease = "ca962f006579862661930cc272bafef72eac9518"

// BuildRelease returns the program of an earlier commit, whose hash is given in full. It is built once in the life of the user's cache.
func BuildRelease(ctx context.Context, commit string) (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	cache = filepath.Join(cache, "dms-releases")
	path := filepath.Join(cache, commit)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return path, err
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return "", err
	}
	work, err := os.MkdirTemp(cache, "build-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(work)
	repository, err := Source(ctx)
	if err != nil {
		return "", err
	}
	if run(ctx, repository, "git", "cat-file", "-e", commit) != nil {
		if err := run(ctx, repository, "git", "fetch", "--depth", "1", "origin", commit); err != nil {
			return "", fmt.Errorf("the release %s is not in this clone and cannot be fetched, so its data cannot be made: %w", commit, err)
		}
	}
	for _, command := range [][]string{
		{"git", "-C", repository, "archive", "--output", filepath.Join(work, "source.tar"), commit},
		{"tar", "-xf", "source.tar"},
		{"go", "build", "-buildvcs=false", "-o", "dms.new", "./cmd/dms"},
	} {
		if err := run(ctx, work, command...); err != nil {
			return "", fmt.Errorf("build the release %s: %w", commit, err)
		}
	}
	return path, os.Rename(filepath.Join(work, "dms.new"), path)
}

func run(ctx context.Context, folder string, command ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Dir = folder
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", strings.Join(command, " "), err, out)
	}
	return nil
}
