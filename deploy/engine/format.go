package engine

import (
	"context"
	"log/slog"

	"github.com/nats-io/nats-server/v2/server"
	"golang.org/x/mod/semver"
)

// Format is the newest format of a data directory that this build reads. The cluster's records have a format too, which is
// raised only when no node runs an older build. This build reads those up to FormatDelivery.
const Format = 3

// FormatHomes is the format from which on the home of a queue serves its groups.
const FormatHomes = 2

// FormatSleep is the format from which on queues sleep.
const FormatSleep = 3

// FormatAside is the first format in which unsettled messages may be stored outside their queue's stream.
const FormatAside = 4

// FormatTargets is the first format with topics, and with filters and targets of consumer groups.
const FormatTargets = 5

// FormatDelivery is the first format with delivery policies, HTTP targets, and message IDs that derive from their bulk request.
const FormatDelivery = 6

// Version is the version of the embedded server.
const Version = server.VERSION

// newer reports whether a is a later version of the server than b. No version is earlier than all.
func newer(a, b string) bool { return semver.Compare("v"+a, "v"+b) > 0 }

// readable refuses data that a newer build or server has written, if this one may misread it.
func (have identity) readable(dir string) error {
	if have.Format > Format {
		return refuse(ErrNewerData, "%s has data format %d, but this version supports up to %d; run the version that wrote it, or a newer one. Nothing was changed", dir, have.Format, Format)
	}
	if semver.Compare(semver.Major("v"+have.Engine), semver.Major("v"+Version)) > 0 {
		return refuse(ErrNewerData, "%s was written by nats-server %s, but this version embeds %s; run the version that wrote it, or a newer one. Nothing was changed", dir, have.Engine, Version)
	}
	return nil
}

// sign writes into the data folder which format it has, and which server writes there now.
func (have identity) sign(dir string, log *slog.Logger) identity {
	next := have
	next.Format = max(have.Format, 1)
	if newer(Version, have.Engine) {
		next.Engine = Version
	}
	if next == have {
		return have
	}
	if err := next.write(dir); err != nil { // the start goes on with a full disk
		log.LogAttrs(context.Background(), slog.LevelWarn, "failed to record the nats-server version in the data directory", slog.Any("err", err))
	}
	return next
}
