package moment

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// localZone returns the zone of a time that names none. Where time.Local would silently be UTC because Go cannot load
// $TZ, localZone returns an error.
func localZone() (*time.Location, error) {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	isLoadedFile := filepath.IsAbs(name) && time.Local.String() != "UTC"
	if name == "" || name == "UTC0" || isLoadedFile {
		return time.Local, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, fmt.Errorf("local time is unknown, because TZ=%q names no time zone; "+
			"set TZ to a name such as Asia/Tokyo, or end the time with an offset such as +09:00", name)
	}
	return zone, nil
}
