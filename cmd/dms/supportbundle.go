package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"dms/deploy"
	"dms/deploy/config"
	"dms/deploy/node"

	"github.com/spf13/cobra"
)

// bundleLimit is how much of a log a bundle has.
const bundleLimit = 32 << 20

func newSupportBundle() *cobra.Command {
	var out, logFile string
	cmd := configuredBy(node.Check, "support-bundle", "Collect this node's diagnostics, without secrets or messages", func(cmd *cobra.Command, path string, c config.Config) error {
		out = cmp.Or(out, fmt.Sprintf("dms-%s-%s.tar.gz", c.Node, time.Now().UTC().Format("20060102-150405")))
		file, err := os.OpenFile(out, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		zip := gzip.NewWriter(file)
		b := &bundle{tar: tar.NewWriter(zip), now: time.Now()}
		b.collect(cmd.Context(), path, c)
		log, err := readLog(cmd.Context(), logFile)
		b.add("log.txt", log, err)
		if err := cmp.Or(b.err, b.tar.Close(), zip.Close(), file.Close()); err != nil {
			return err
		}
		for _, warning := range b.warnings {
			cmd.PrintErrln("warning:", warning)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s contains the diagnostics of node %s; review it before sharing\n", out, c.Node)
		return err
	})
	cmd.Flags().StringVar(&out, "out", "", "output file; defaults to dms-NODE-TIME.tar.gz")
	cmd.Flags().StringVar(&logFile, "log", "", "log file to include instead of the systemd journal")
	return cmd
}

// bundle is an archive. What cannot be had is in it as an error, since a fault may be the reason.
type bundle struct {
	tar *tar.Writer
	now time.Time
	err error // of the archive itself

	warnings []string
}

func (b *bundle) add(name string, data []byte, err error) {
	if err != nil {
		b.warnings = append(b.warnings, fmt.Sprintf("%s is incomplete: %v", name, err))
		data = fmt.Appendf(data, "\n%v\n", err)
	}
	if b.err == nil {
		b.err = b.tar.WriteHeader(&tar.Header{Name: "dms/" + name, Mode: 0o600, Size: int64(len(data)), ModTime: b.now})
	}
	if b.err == nil {
		_, b.err = b.tar.Write(data)
	}
}

func (b *bundle) collect(ctx context.Context, path string, c config.Config) {
	version, err := json.MarshalIndent(deploy.Build(), "", "  ")
	b.add("version.json", version, err)
	text, err := os.ReadFile(path)
	b.add("dms.yaml", text, err) // secrets are in files of their own
	for _, page := range []string{"readyz", "livez", "metrics"} {
		_, data, err := readAdminPage(ctx, c, page, bundleLimit, 10*time.Second)
		b.add(page+".txt", data, err)
	}
	b.add("files.txt", []byte(sizes(c.DataDir)), nil)
	for name, command := range map[string][]string{
		"disks.txt":   {"df", "-hT"},
		"memory.txt":  {"free", "-m"},
		"network.txt": {"ss", "-tin"},
		"system.txt":  {"uname", "-a"},
	} {
		data, err := commandOutput(ctx, command...)
		b.add(name, data, err)
	}
}

func commandOutput(ctx context.Context, command ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	data, err := exec.CommandContext(ctx, command[0], command[1:]...).Output()
	return data[max(0, len(data)-bundleLimit):], err
}

// readLog returns the end of the log file or, without a path, of the journal.
func readLog(ctx context.Context, path string) ([]byte, error) {
	if path == "" {
		data, err := commandOutput(ctx, "journalctl", "--quiet", "--no-pager", "--output=short-iso-precise", "--lines=50000", "--unit=dms")
		if err == nil && len(data) == 0 {
			err = errors.New("the journal has no readable entries for unit dms")
		}
		if err != nil {
			err = fmt.Errorf("%w; use --log to include a log file", err)
		}
		return data, err
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()                         //nolint:errcheck // read only
	_, _ = f.Seek(-bundleLimit, io.SeekEnd) // fails for pipes and shorter files, which are read from the start
	return io.ReadAll(io.LimitReader(f, bundleLimit))
}

// sizes lists the files in a folder, and none of what they hold.
func sizes(dir string) string {
	var b bytes.Buffer
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err == nil { // it may be gone by now
			fmt.Fprintf(&b, "%12d  %s  %s\n", info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
		}
		return nil
	})
	if err != nil {
		fmt.Fprintln(&b, err)
	}
	return b.String()
}
