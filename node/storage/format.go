package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	kvv1 "kv/proto/kv/v1"
)

// The formats of a data directory that a release has written. The number rises when anything in the
// directory changes in a way that an older program would misread: the identity, the log, the snapshots,
// or what is in them.
const (
	format1 = 1 // see format1.go
	format5 = 5 // cluster version 2; a new directory has it
	format6 = 6 // cluster version 3
	format7 = 7 // cluster version 4
	format8 = 8 // cluster version 5
	format9 = 9 // cluster version 6
	// DataFormat is the newest format, that of cluster version 7.
	DataFormat = 10
)

func formatText(format uint32) string { return fmt.Sprintf("kv data format %d\n", format) }

// readFormat reads the file FORMAT, and refuses a format that this program cannot open.
func (d *Dir) readFormat() error {
	data, err := d.disk.readFile(formatFile)
	if errors.Is(err, fs.ErrNotExist) && d.hasFilesOfMember() {
		return d.lostFormat("is missing")
	}
	if err != nil {
		return fmt.Errorf("read format: %w", err)
	}
	var format uint32
	_, err = fmt.Sscanf(string(data), "kv data format %d", &format)
	switch {
	case err != nil || string(data) != formatText(format):
		return d.lostFormat(fmt.Sprintf("has %q instead of a format", data))
	case format > DataFormat:
		return fmt.Errorf("%s has data format %d, but this version of kv reads formats up to %d: start it with a newer version", d.Path(), format, DataFormat)
	case format != format1 && format < format5:
		return fmt.Errorf("%s has data format %d, which no release of kv has written: make a backup with the version that wrote it, and restore that into a new cluster", d.Path(), format)
	}
	d.format.Store(format)
	return nil
}

// lostFormat returns the error for a file FORMAT that is missing or damaged. A wrong line would let a release misread
// the directory, so the line comes with its condition.
func (d *Dir) lostFormat(problem string) error {
	return fmt.Errorf("%w: %s %s. All other data may still be there: copy that file from another member, or from a "+
		"copy of this directory. Only if this version of kv last ran here, at the newest cluster version, you can "+
		"instead write the line %q into the file",
		ErrCorrupt, d.disk.path(formatFile), problem, strings.TrimSpace(formatText(DataFormat)))
}

// UseNewestFormat gives the directory the format DataFormat, so that older releases refuse it.
func (d *Dir) UseNewestFormat() error { return d.raiseFormat(DataFormat) }

// UseFormatOf gives the directory the format of a cluster version, so that releases without that version refuse it.
func (d *Dir) UseFormatOf(clusterVersion uint32) error {
	switch {
	case clusterVersion >= kvv1.Version7:
		return d.raiseFormat(DataFormat)
	case clusterVersion == kvv1.Version6:
		return d.raiseFormat(format9)
	case clusterVersion == kvv1.Version5:
		return d.raiseFormat(format8)
	case clusterVersion == kvv1.Version4:
		return d.raiseFormat(format7)
	case clusterVersion == kvv1.Version3:
		return d.raiseFormat(format6)
	}
	return nil
}

// raiseFormat writes the file FORMAT, unless the directory has that format or a newer one.
func (d *Dir) raiseFormat(format uint32) error {
	if d.format.Load() >= format {
		return nil
	}
	if err := d.disk.replace(formatFile, []byte(formatText(format))); err != nil {
		return fmt.Errorf("write format: %w", err)
	}
	d.format.Store(format)
	return nil
}
