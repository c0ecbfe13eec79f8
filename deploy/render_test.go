package deploy

import (
	"strings"
	"testing"
	"time"
)

type blueprint struct {
	Services     []renderService
	EnvVarGroups []struct {
		Name    string
		EnvVars []renderVariable `yaml:"envVars"`
	} `yaml:"envVarGroups"`
}

type renderService struct {
	Type, Name, Runtime, Region string
	DockerfilePath              string `yaml:"dockerfilePath"`
	NumInstances                int    `yaml:"numInstances"`
	AutoDeployTrigger           string `yaml:"autoDeployTrigger"`
	MaxShutdownDelaySeconds     int    `yaml:"maxShutdownDelaySeconds"`
	Disk                        struct {
		Name      string
		MountPath string `yaml:"mountPath"`
	}
	EnvVars []renderVariable `yaml:"envVars"`
}

type renderVariable struct {
	Key, Value  string
	FromGroup   string                                 `yaml:"fromGroup"`
	FromService *struct{ Type, Name, Property string } `yaml:"fromService"`
}

// settings returns the variables of a service as Render sets them for the given host names.
func (b blueprint) settings(t *testing.T, s renderService, hosts map[string]string) map[string]string {
	t.Helper()
	settings := imageSettings(t)
	set := func(v renderVariable) {
		settings[v.Key] = v.Value
		if from := v.FromService; from != nil {
			if from.Type != "pserv" || from.Property != "host" || hosts[from.Name] == "" {
				t.Fatalf("%s: %s is of no private service here: %+v", s.Name, v.Key, from)
			}
			settings[v.Key] = hosts[from.Name]
		}
	}
	for _, v := range s.EnvVars {
		if v.FromGroup == "" {
			set(v)
			continue
		}
		if v.FromGroup != b.EnvVarGroups[0].Name {
			t.Fatalf("%s: there is no group %s", s.Name, v.FromGroup)
		}
		for _, shared := range b.EnvVarGroups[0].EnvVars {
			set(shared)
		}
	}
	return settings
}

func TestRender_HasThreeServicesWithOwnDisks(t *testing.T) {
	var b blueprint
	readYAML(t, "render/render.yaml", &b)
	hosts := make(map[string]string)
	for _, s := range b.Services {
		hosts[s.Name] = s.Name + "-x7k2"
	}
	disks, regions := make(map[string]bool), make(map[string]bool)
	for _, s := range b.Services {
		if s.Type != "pserv" || s.NumInstances != 1 || s.AutoDeployTrigger != "off" {
			t.Errorf("%s: %+v", s.Name, s)
		}
		disks[s.Disk.Name], regions[s.Region] = true, true
		settings := b.settings(t, s, hosts)
		if first := b.Services[0].Name; settings["HOLDFAST_NODE_ID"] != s.Name || s.Name != first && settings["HOLDFAST_JOIN"] != hosts[first] || settings["HOLDFAST_BOOTSTRAP_EXPECT"] != "3" {
			t.Errorf("%s: %v", s.Name, settings)
		}
		for name, value := range settings {
			for service := range hosts {
				if name != "HOLDFAST_NODE_ID" && strings.Contains(strings.ReplaceAll(value, hosts[service], ""), service) {
					t.Errorf("%s: %s=%s names a host that does not exist", s.Name, name, value)
				}
			}
		}
		if !strings.HasPrefix(settings["HOLDFAST_DATA_DIR"], s.Disk.MountPath+"/") {
			t.Errorf("%s keeps its data in %s, its disk is at %s", s.Name, settings["HOLDFAST_DATA_DIR"], s.Disk.MountPath)
		}
		if delay := time.Duration(s.MaxShutdownDelaySeconds) * time.Second; delay < stopTime(t, settings) {
			t.Errorf("%s has %s to stop and may need %s", s.Name, delay, stopTime(t, settings))
		}
		read(t, "../"+strings.TrimPrefix(s.DockerfilePath, "./"))
		accepted(t, settings)
	}
	if len(disks) != 3 || len(regions) != 1 {
		t.Errorf("disks %v, regions %v", disks, regions)
	}
}
