package fsm_test

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// The scripts in testdata show what happens to sessions. A paragraph has commands, a
// line of dashes, and the expected output: the responses and the new events. Times count
// from the start of the script. The argument as= gives a new session a name for later
// commands. A command with on=n2 goes to the follower. Lines that begin with # are
// comments.
//
//	create|login user=U as=NAME [data=JSON] [show=NAME] [idem=K] [iat=DURATION]
//	get NAME            patch NAME JSON [if=V] [by=service] [idem=K]      label NAME TEXT
//	refresh NAME        touch NAME [at=DURATION]                          revoke NAME [by=NAME|service]
//	list U              patch-user U JSON                                 everywhere NAME|U [keep]
//	sweep               wait DURATION                                     stats
//	rotate NAME as=NEW  seen NAME ip=ADDRESS ua=AGENT                     provider JTI sid=S|sub=S user=U
//	step-up NAME as=NEW acr=LEVEL [login=U]                               impersonate NAME user=U as=NEW
//	lag on|off          the follower applies entries only when a read waits for them
type life struct {
	t      *testing.T
	log    *Log
	names  map[string]session.Token
	told   int // number of events that were printed
	ctx    context.Context
	member *Member
	named  map[string]string // arguments of the current command that have the form key=value
	plain  []string          // all other arguments of the command
}

func TestLifecycle_MatchesScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			raw := must.Get(os.ReadFile(file))(t)
			configure := func(c *Config) {
				if strings.Contains(string(raw), "# At most two sessions a user.") {
					c.Policy.MaxPerUser = 2
				}
				if strings.Contains(string(raw), "# A strange client ends the session.") {
					c.Policy.ClientChange = session.ClientChangeRevoke
				}
			}
			got := lived(t, string(raw), configure)
			if *update {
				must.Do(t, os.WriteFile(file, []byte(got), 0o644))
			}
			if got != string(raw) && !*update {
				t.Errorf("%s tells another story now; -update writes it down:\n%s", file, got)
			}
		})
	}
}

// lived runs a script and returns it with the actual output.
func lived(t *testing.T, script string, configure func(*Config)) string {
	t.Helper()
	dir := t.TempDir()
	var now strings.Builder
	synctest.Test(t, func(t *testing.T) { // in fake time, because some commands wait until the use of sessions is recorded
		l := life{t: t, log: OpenLog(t, dir, 2, configure), names: map[string]session.Token{}, ctx: t.Context()}
		defer l.log.Close()
		for paragraph := range strings.SplitSeq(strings.TrimSpace(script), "\n\n") {
			now.WriteString(l.paragraph(paragraph) + "\n\n")
		}
	})
	return strings.TrimSuffix(now.String(), "\n")
}

// paragraph runs the commands of a paragraph and returns it with the actual output.
func (l *life) paragraph(text string) string {
	var kept, out []string
	for line := range strings.SplitSeq(text, "\n") {
		if line == "----" {
			break
		}
		kept = append(kept, line)
		if !strings.HasPrefix(line, "#") {
			out = append(out, l.command(line)...)
		}
	}
	if len(out) > 0 {
		kept = append(append(kept, "----"), out...)
	}
	return strings.Join(kept, "\n")
}

func (l *life) command(line string) (out []string) {
	words := strings.Fields(line)
	l.named, l.plain = map[string]string{}, nil
	for _, w := range words[1:] {
		if key, value, ok := strings.Cut(w, "="); ok && !strings.ContainsAny(key, `{"`) {
			l.named[key] = value
		} else {
			l.plain = append(l.plain, w)
		}
	}
	l.member = l.log.Members[0]
	if l.named["on"] == "n2" {
		l.member = l.log.Members[1]
	}
	response, err := l.run(words[0])
	switch {
	case err != nil:
		out = append(out, "refused: "+string(session.CodeOf(err)))
	case response != "":
		out = append(out, strings.Split(response, "\n")...)
	}
	events := l.log.Members[0].AllEvents()
	for _, e := range events[min(l.told, len(events)):] {
		out = append(out, strings.TrimRight(fmt.Sprintf("  event %s %s %s %s", e.ID, e.Type, l.name(e.SessionID), e.Reason), " "))
	}
	l.told = len(events)
	return out
}

// arg returns the i-th argument that does not have the form key=value.
func (l *life) arg(i int) string {
	if i >= len(l.plain) {
		l.t.Fatalf("argument %d is missing", i+1)
	}
	return l.plain[i]
}

func (l *life) token() session.Token {
	token, ok := l.names[l.arg(0)]
	if !ok {
		l.t.Fatalf("there is no session %q", l.arg(0))
	}
	return token
}

func (l *life) name(id session.ID) string {
	for _, name := range slices.Sorted(maps.Keys(l.names)) {
		if l.names[name].ID == id {
			return name
		}
	}
	return "?"
}

func (l *life) idem() *session.Idempotency {
	key, ok := l.named["idem"]
	if !ok {
		return nil
	}
	i := &session.Idempotency{Body: [32]byte{byte(len(l.plain))}}
	copy(i.Scope[:], key)
	copy(i.Body[1:], l.named["data"]+strings.Join(l.plain, " "))
	return i
}

func (l *life) since(at session.Time) time.Duration { return at.Sub(Midnight) }

func (l *life) duration(text string) time.Duration {
	d := must.Get(time.ParseDuration(text))(l.t)
	return d
}

func (l *life) show(name string, v session.View, err error) (string, error) {
	if err != nil {
		return "", err
	}
	s := &v.Session
	out := fmt.Sprintf("%s: v%d %s ends %v", name, s.Version, s.Data, l.since(s.ExpiresAt()))
	if s.Device.Label != "" {
		out += fmt.Sprintf(" label %q", s.Device.Label)
	}
	if s.Auth.Level != "" {
		out += " acr " + s.Auth.Level
	}
	if s.Impersonated() {
		out += fmt.Sprintf(" by %s in %s", s.Impersonator.UserID, l.name(s.Impersonator.SessionID))
	}
	return out, nil
}

func counted(out session.Outcome, err error) (string, error) {
	return fmt.Sprintf("sessions: %d", out.Count), err
}

// actor returns the actor of the current command: the holder of the session, unless the
// argument by= names another actor.
func (l *life) actor() session.Actor {
	switch by := l.named["by"]; by {
	case "":
		return Holder(l.token())
	case "service":
		return Service()
	default:
		return Holder(l.names[by])
	}
}

func (l *life) run(verb string) (string, error) {
	switch verb {
	case "create", "login":
		return l.create(verb)
	case "get":
		v, err := l.member.Get(l.ctx, l.token(), session.Client{}, false, session.Consistency{})
		return l.show(l.arg(0), v, err)
	case "patch":
		p := session.Patch{Actor: l.actor(), Patch: []byte(l.arg(1)), Idempotency: l.idem()}
		if l.named["by"] != "" {
			p.Target = l.token().ID
		}
		_, _ = fmt.Sscan(l.named["if"], &p.IfVersion)
		v, err := l.member.Patch(l.ctx, p)
		return l.show(l.arg(0), v, err)
	case "label":
		label := l.arg(1)
		v, err := l.member.Patch(l.ctx, session.Patch{Actor: l.actor(), Target: l.token().ID, Label: &label})
		return l.show(l.arg(0), v, err)
	case "refresh":
		v, err := l.member.Refresh(l.ctx, session.Refresh{Actor: l.actor()})
		return l.show(l.arg(0), v.View, err)
	case "rotate":
		return l.rotate()
	case "step-up":
		return l.stepUp()
	case "impersonate":
		return l.impersonate()
	case "seen":
		_, err := l.member.Get(l.ctx, l.token(), session.Client{IP: l.named["ip"], UserAgent: l.named["ua"]}, true, session.Consistency{})
		Pass(2 * service.TouchSendInterval)
		return "", err
	case "provider":
		r := session.RevokeLogin{Issuer: "iss", SID: l.named["sid"], Subject: l.named["sub"], UserID: l.named["user"]}
		copy(r.TokenID[:], l.arg(0))
		return counted(l.member.RevokeLogin(l.ctx, r))
	case "touch":
		at := l.log.Now
		if text, ok := l.named["at"]; ok {
			at = Midnight.Add(l.duration(text))
		}
		p := l.log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdTouch}, &format.TouchBody{Touches: []format.Touch{{ID: l.token().ID, Active: at}}}))[0]
		return fmt.Sprintf("sessions: %d", p.Count), nil
	case "revoke":
		return counted(l.member.Revoke(l.ctx, session.Revoke{Actor: l.actor(), Target: l.token().ID, Idempotency: l.idem()}))
	case "everywhere":
		r := session.RevokeUser{Actor: Service(), UserID: l.arg(0)}
		if token, ok := l.names[l.arg(0)]; ok {
			r.Actor, r.UserID = Holder(token), ""
		}
		r.KeepCurrent = slices.Contains(l.plain, "keep")
		return counted(l.member.RevokeUser(l.ctx, r))
	case "patch-user":
		return counted(l.member.PatchUser(l.ctx, session.PatchUser{Actor: Service(), UserID: l.arg(0), Patch: []byte(l.arg(1))}))
	case "sweep":
		return counted(l.member.Sweep(l.ctx))
	}
	return l.look(verb)
}

func (l *life) create(verb string) (string, error) {
	c := session.Create{Actor: Service(), UserID: l.named["user"], Data: Canonical(l.named["data"]), Idempotency: l.idem()}
	if verb == "login" {
		issued := l.log.Now
		if text, ok := l.named["iat"]; ok {
			issued = Midnight.Add(l.duration(text))
		}
		c.Actor = LoginOf(c.UserID, issued)
	}
	c.Actor.Client = session.Client{IP: l.named["ip"], UserAgent: l.named["ua"]}
	if sub := l.named["sub"]; sub != "" {
		c.Auth = session.Auth{Issuer: "iss", Subject: sub, SID: l.named["sid"]}
	}
	if shown, ok := l.names[l.named["show"]]; ok {
		c.Actor.Session = Holder(shown).Session
	}
	created, err := l.member.Create(l.ctx, c)
	if err == nil {
		l.names[l.named["as"]] = created.Token
	}
	return l.show(l.named["as"], created.View, err)
}

// rotate rotates the token of a session. If the new token already has a name in the
// script, the output is that name.
func (l *life) rotate() (string, error) {
	old := l.token()
	r, err := l.member.Refresh(l.ctx, session.Refresh{Actor: l.actor(), Rotate: true, Token: old})
	if err != nil {
		return "", err
	}
	if r.Token == nil {
		return l.show(l.arg(0)+" keeps its token", r.View, nil)
	}
	for _, name := range slices.Sorted(maps.Keys(l.names)) {
		if l.names[name] == *r.Token {
			return "the token is that of " + name, nil
		}
	}
	l.names[l.named["as"]] = *r.Token
	return l.show(l.named["as"], r.View, nil)
}

// look runs the commands that change no session.
func (l *life) look(verb string) (string, error) {
	switch verb {
	case "list":
		page, err := l.member.List(l.ctx, session.List{UserID: l.arg(0)})
		var names []string
		for _, s := range page.Sessions {
			names = append(names, l.name(s.ID))
		}
		return strings.TrimSpace("sessions: " + strings.Join(names, " ")), err
	case "stats":
		s, err := l.member.Stats(l.ctx, session.Consistency{})
		return fmt.Sprintf("sessions: %d of %d users; %d created, %d revoked, %d expired", s.Sessions, s.Users, s.Created, s.Revoked, s.Expired), err
	case "wait":
		l.log.AdvanceHealthy(l.duration(l.arg(0)))
	case "lag":
		l.log.Members[1].Behind = l.arg(0) == "on"
	default:
		l.t.Fatalf("unknown command %q", verb)
	}
	return "", nil
}

// stepUp gives a session a new login of its user, who has logged in at this moment. The
// argument login= names the user of the login if that is another one.
func (l *life) stepUp() (string, error) {
	old := l.token()
	rec, _, err := l.member.Machine.Session(old.ID)
	if err != nil {
		return "", err
	}
	r, err := l.member.StepUp(l.ctx, renewal(old, cmp.Or(l.named["login"], rec.UserID), l.named["acr"], l.log.Now))
	if err != nil {
		return "", err
	}
	l.names[l.named["as"]] = *r.Token
	return l.show(l.named["as"], r.View, nil)
}

// impersonate creates a session in which the user of the first one acts for another user.
func (l *life) impersonate() (string, error) {
	c := session.Impersonate{Actor: BackendOf(l.token()), UserID: l.named["user"], Reason: "ticket 1"}
	made, err := l.member.Impersonate(l.ctx, c)
	if err == nil {
		l.names[l.named["as"]] = made.Token
	}
	return l.show(l.named["as"], made.View, err)
}
