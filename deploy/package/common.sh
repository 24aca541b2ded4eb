# Sourced by the packaging scripts. Makes their output reproducible, and provides the temporary directory $work.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# pack writes the files of a folder into an archive, without a trace of who did it and when.
pack() { tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -C "$1" -c "${3:-.}" | gzip -9n >"$2"; }
