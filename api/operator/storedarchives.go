package operator

import (
	"context"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
)

// StoredArchives are the archives that the members write into their own directories. Errors meant for clients are
// *session.Error values.
type StoredArchives interface {
	// List returns the archives of all members. A member that does not respond appears with an error.
	List(ctx context.Context) (ArchiveList, error)
	// Begin makes a member write an archive, and returns the member's id once it has begun. If the argument is empty, any
	// member with a directory for archives is chosen.
	Begin(ctx context.Context, node string) (string, error)
	// Contents reads a whole archive and says what it contains. Only ctx limits the time.
	Contents(ctx context.Context, node, name string) (ArchiveContents, error)
	// Open returns the file of an archive, which is fetched from the member while it's read.
	Open(ctx context.Context, node, name string) (Archive, error)
}

// ArchiveList lists the archives of all members.
type ArchiveList struct {
	// Newest is when the newest undamaged archive of this cluster was written, in RFC 3339 format. It is empty if there is none.
	Newest   string          `json:"newest,omitempty"`
	Archives []StoredArchive `json:"archives"` // the newest first
	Nodes    []ArchivingNode `json:"nodes"`
	Unused   bool            `json:"unused,omitempty"` // the cluster has never stored a session or item
}

// StoredArchive is an archive in the directory of a member.
type StoredArchive struct {
	Node  string `json:"node"`
	Name  string `json:"name"`
	At    string `json:"at"` // when it was written, by the clock of the member
	Bytes int64  `json:"bytes"`
	Index string `json:"index"` // the state that it contains, as a Holdfast-Index
	// Former is set if the archive has another cluster id: it is from before a restore, or another cluster uses the same
	// directory.
	Former    bool `json:"former,omitempty"`
	Encrypted bool `json:"encrypted,omitempty"`
	Damaged   bool `json:"damaged,omitempty"` // its last verification has failed
}

// ArchivingNode says how a member writes archives.
type ArchivingNode struct {
	Node            string `json:"node"`
	Dir             string `json:"dir,omitempty"`    // empty if the member has no directory for archives
	ScheduleSeconds int64  `json:"schedule_seconds"` // time between two archives; 0 if it writes them only on demand
	Keep            int    `json:"keep"`             // how many archives it keeps
	Failures        uint64 `json:"failures"`         // attempts that failed since its last archive
	Running         bool   `json:"running"`          // it is writing one
	Error           string `json:"error,omitempty"`  // why the last attempt failed, or why nothing is known about this member
}

// ArchiveContents describes an archive that was read to its end.
type ArchiveContents struct {
	Whole bool   `json:"whole"`           // the archive can be restored
	Fault string `json:"fault,omitempty"` // why it cannot; the other members are then not reliable
	// Encrypted is set for an encrypted archive. A node can only tell whether the file is unchanged, so it reports no counts.
	Encrypted bool   `json:"encrypted,omitempty"`
	Cluster   string `json:"cluster"` // 16 hex digits
	Index     uint64 `json:"index"`
	At        string `json:"at"` // time of the last write that it contains
	Sessions  uint64 `json:"sessions"`
	Users     uint64 `json:"users"`
	Anonymous uint64 `json:"anonymous_sessions"`
	Items     uint64 `json:"items"`
	Events    uint64 `json:"events"`
	Audits    uint64 `json:"audit_entries"`
	Documents uint64 `json:"documents"`
	Bytes     int64  `json:"bytes"`
	RawBytes  int64  `json:"raw_bytes"` // size of its content without compression
	SHA256    string `json:"sha256"`
}

// ForStoredArchives turns a function about stored archives into a handler.
func (s *Server) ForStoredArchives(handle func(a StoredArchives, c *request.Call) error) func(*request.Call) error {
	return func(c *request.Call) error {
		if s.StoredArchives == nil {
			return errNoArchives
		}
		return handle(s.StoredArchives, c)
	}
}

// ListArchives serves GET /cluster/archives/.
func ListArchives(a StoredArchives, c *request.Call) error {
	return c.RespondResult(a.List(c.Ctx))
}

// BeginArchive serves POST /cluster/archives/.
func BeginArchive(a StoredArchives, c *request.Call) error {
	node := ""
	if err := c.ReadMembers(request.Members{"node": &node}); err != nil {
		return err
	}
	node, err := a.Begin(c.Ctx, node)
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusAccepted, map[string]string{"node": node})
}

// InspectArchive serves GET /cluster/archives/:node/:name/. Reading a large archive takes longer than other requests may,
// and ends if the client disconnects.
func InspectArchive(a StoredArchives, c *request.Call) error {
	c.Streamed = true
	ctx, cancel := c.ContextUntilDrain()
	defer cancel()
	control := http.NewResponseController(c)
	if err := control.SetWriteDeadline(time.Time{}); err != nil {
		return err
	}
	contents, err := a.Contents(ctx, c.Param("node"), c.Param("name"))
	if deadline := control.SetWriteDeadline(time.Now().Add(transferIdle)); err == nil {
		err = deadline
	}
	return c.RespondResult(contents, err)
}

// DownloadArchive serves GET /cluster/archives/:node/:name/file/.
func DownloadArchive(a StoredArchives, c *request.Call) error {
	node, name := c.Param("node"), c.Param("name")
	return sendArchive(c, func(ctx context.Context) (Archive, error) {
		// The command verifies what it receives, but a browser can't. Contents marks a damaged archive, and Open rejects that.
		if c.Staff != nil {
			if _, err := a.Contents(ctx, node, name); err != nil {
				return Archive{}, err
			}
		}
		return a.Open(ctx, node, name)
	})
}
