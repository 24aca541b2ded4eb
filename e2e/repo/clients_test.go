package repo

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestManualListsThePinnedClients(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../deploy/docs/guide/choose-an-api.md")
	if err != nil {
		t.Fatal(err)
	}
	for file, pin := range map[string]string{
		"../java/pom.xml":                        `\.version>([\d.]+)<`,
		"../python/requirements/boto3.txt":       `(?m)^boto3==(\S+)`,
		"../python/requirements/aiobotocore.txt": `(?m)^aiobotocore==(\S+)`,
		"../javascript/package.json":             `(?:client-s[qn]s|sqs-consumer)": "(\S+)"`,
		"../goclients/go.mod":                    `(?:service/s[qn]s|gocloud\.dev) v(\S+)`,
	} {
		text, err := os.ReadFile(file)
		pins := regexp.MustCompile(pin).FindAllStringSubmatch(string(text), -1)
		if len(pins) == 0 {
			t.Errorf("%s pins no client: %v", file, err)
		}
		for _, m := range pins {
			if !strings.Contains(string(page), " "+m[1]) {
				t.Errorf("%s has %s, but the table of tested clients does not", file, m[0])
			}
		}
	}
}
