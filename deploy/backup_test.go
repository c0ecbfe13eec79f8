package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// withPrograms returns a PATH setting that finds shell scripts with these names and texts first.
func withPrograms(t *testing.T, scripts map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, script := range scripts {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o700))
	}
	return "PATH=" + dir + ":" + os.Getenv("PATH")
}

func TestBackup_RejectsRelativeTarget(t *testing.T) {
	var cronJob struct {
		Spec struct {
			JobTemplate struct {
				Spec struct {
					Template struct {
						Spec struct{ Containers []struct{ Command []string } }
					}
				}
			} `yaml:"jobTemplate"`
		}
	}
	readYAML(t, "backup/cronjob.yaml", &cronJob)
	var unit []string
	for _, line := range regexp.MustCompile(`(?m)^Exec\w+=sh -c '(.*)'$`).FindAllStringSubmatch(read(t, "backup/holdfast-backup.service"), -1) {
		unit = append(unit, strings.NewReplacer("$$", "$", "%%", "%").Replace(line[1]))
	}
	path := withPrograms(t, map[string]string{"rclone": `echo "uploaded to $3"`})
	for name, command := range map[string][]string{
		"the service": {"sh", "-ec", strings.Join(unit, "\n")},
		"the CronJob": cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Command,
	} {
		for target, isValid := range map[string]bool{
			":s3:holdfast-backups": true, "offsite:": true, "my remote:bucket/holdfast": true, "/mnt/nas/holdfast": true,
			"": false, "holdfast-backups": false, "bucket/holdfast": false, "~/backups": false, "./s3:bucket": false,
		} {
			cmd := exec.Command(command[0], command[1:]...)
			cmd.Env = []string{path, "BACKUP_TO=" + target}
			out, err := cmd.CombinedOutput()
			want := "BACKUP_TO must be"
			if isValid {
				want = "uploaded to " + target + "/2"
			}
			if (err == nil) != isValid || !strings.HasPrefix(string(out), want) || strings.Count(string(out), "\n") != 1 {
				t.Errorf("%s with BACKUP_TO=%s: %v, %q; want %q", name, target, err, out, want)
			}
		}
	}
}
