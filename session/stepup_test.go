package session

import (
	"strings"
	"testing"
	"time"
)

func TestSteppedUp_OldSecretsKeepOldLevel(t *testing.T) {
	s := start(t)
	s.SecretHash, s.SecretSetAt, s.Auth = hashOf(0), noon, Auth{Level: "aal1", Time: noon}
	second := noon.Add(RotationGrace)
	s = s.Rotated(hashOf(1), []byte("sealed"), second)
	stepUp := func(level string, next byte, at Time) {
		t.Helper()
		var err error
		if s, err = s.SteppedUp(Auth{Level: level, Time: at}, hashOf(next), nil, at); err != nil {
			t.Fatal(err)
		}
	}
	stepUp("aal2", 2, second+10_000)
	stepUp("aal3", 3, second+20_000)
	for secret, want := range []struct {
		level string
		until Time // end of the grace period
	}{{"aal1", second + 30_000}, {"aal1", second + 40_000}, {"aal2", second + 50_000}} {
		h := hashOf(byte(secret))
		if f := s.Former(h); f == nil || f.Auth.Level != want.level {
			t.Errorf("secret %d reads %+v, want the level %s", secret, f, want.level)
		}
		if s.SecretStatus(h, want.until-1) != SecretInGrace || s.SecretStatus(h, want.until) != SecretUsedUp {
			t.Errorf("secret %d does not work until %v", secret, want.until)
		}
	}
	if s.Former(hashOf(3)) != nil || s.SecretStatus(hashOf(3), second+20_000) != SecretCurrent || s.Auth.Level != "aal3" {
		t.Errorf("the current secret reads %+v", s.Auth)
	}
	stepUp("aal4", 4, second+21_000)
	if _, err := s.SteppedUp(Auth{}, hashOf(5), nil, second+22_000); CodeOf(err) != CodeOverloaded {
		t.Errorf("the fifth secret within the grace period: %v", err)
	}
	stepUp("aal5", 5, second.Add(30*time.Second))
	if s = s.WithoutGrace(); s.SecretStatus(hashOf(4), second+30_000) != SecretUsedUp || s.Former(hashOf(4)) != nil {
		t.Errorf("a secret outlives the data of its grace period: %+v", s.Rotation)
	}
}

func TestJoinMethods_ValidatesMethods(t *testing.T) {
	for _, c := range []struct {
		amr  []string
		want string
		code Code
	}{
		{nil, "", ""},
		{[]string{"pwd", "otp"}, "pwd otp", ""},
		{[]string{"pwd", ""}, "", CodeInvalidRequest},
		{[]string{"one two"}, "", CodeInvalidRequest},
		{[]string{"tab\t"}, "", CodeInvalidRequest},
		{[]string{strings.Repeat("x", MaxMethodBytes+1)}, "", CodeInvalidRequest},
		{strings.Split(strings.Repeat("x", MaxMethods+1), ""), "", CodeInvalidRequest},
		{strings.Split(strings.Repeat("x", MaxMethods), ""), strings.TrimSpace(strings.Repeat("x ", MaxMethods)), ""},
	} {
		got, err := JoinMethods(c.amr)
		if CodeOf(err) != c.code || err == nil && (got != c.want || ValidAuth(Auth{Methods: got}) != nil) {
			t.Errorf("%q: %q, %v", c.amr, got, err)
		}
	}
	if err := ValidAuth(Auth{Level: strings.Repeat("x", MaxLevelBytes+1)}); CodeOf(err) != CodeInvalidRequest {
		t.Errorf("a long acr: %v", err)
	}
}
