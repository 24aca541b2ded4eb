//go:build compat

package clients

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"dms/e2e/thirdparty"
)

func TestJavaSDK2(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "sdk2")
	startService(t, nil).run(t, java.junit("Sdk2Test"))
}

func TestJavaSDK2SurvivesFailovers(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "sdk2")
	startService(t, nil).survivesFailovers(t, application{
		program:   java.main("dms.Sdk2Application"),
		explained: "Acquire operation took longer", // the first connection of the asynchronous client, on a busy machine
	})
}

func TestJavaSDK2RetriesAtTheRateLimit(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "sdk2")
	startService(t, settings{"limits": settings{"requests_per_second": 2}}).run(t, java.junit("RateLimitTest"))
}

func TestJavaSDK2WebIdentity(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "sdk2")
	startWithWebIdentity(t).run(t, java.junit("WebIdentityTest"))
}

func TestJavaSDK1(t *testing.T) {
	t.Parallel()
	java, s := buildJava(t, "sdk1"), startService(t, nil)
	s.run(t, java.junit("Sdk1Test"))
	s.survivesFailovers(t, application{program: java.main("dms.Sdk1Application"), explained: "reached end of support|JAXB is unavailable"})
}

func TestSpringCloudAWS(t *testing.T) {
	t.Parallel()
	java, s := buildJava(t, "spring"), startService(t, nil)
	guide, err := os.ReadFile("../../deploy/docs/guide/sqs.md")
	check(t, err)
	block := regexp.MustCompile("(?s)```properties\n(.*?)```").FindSubmatch(guide)
	if block == nil {
		t.Fatal("the SQS guide has no properties")
	}
	properties := filepath.Join(t.TempDir(), "guide.properties")
	check(t, os.WriteFile(properties, block[1], 0o600))
	s.env = append(s.env, "SPRING_CONFIG_ADDITIONALLOCATION="+properties, "DMS_ACCESS_KEY="+s.Projects[0].Key, "DMS_SECRET_KEY="+s.Secret, "DMS_TOKEN=")
	s.run(t, java.junit("SpringTest"))

	// The application has only the guide's properties.
	s.env = slices.DeleteFunc(s.env, func(v string) bool { return strings.HasPrefix(v, "AWS_") && !strings.HasPrefix(v, "AWS_EC2_METADATA") })
	s.survivesFailovers(t, application{
		program: java.main("dms.SpringApp"),
		// As on AWS, a FIFO queue rejects an acknowledgement that a failover has delayed beyond the visibility timeout.
		// Spring names batch entries by message ID, so its batch is rejected if it holds a message and its redelivery.
		explained: `acknowledg\w+ in queue steps\.fifo|BatchEntryIdsNotDistinct|Acknowledgement processing has thrown|Acknowledgement operation took`,
	})
}

func TestJMS(t *testing.T) {
	t.Parallel()
	java, s := buildJava(t, "jms"), startService(t, nil)
	s.run(t, java.junit("JmsTest"))
	s.survivesFailovers(t, application{program: java.main("dms.JmsApplication"), noTopic: true})
}

func TestCamel(t *testing.T) {
	t.Parallel()
	java, s := buildJava(t, "camel"), startService(t, nil)
	s.run(t, java.junit("CamelTest"))
	s.survivesFailovers(t, application{program: java.main("dms.CamelApplication")})
}

func TestExtendedClient(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "extended")
	startService(t, nil).run(t, java.junit("ExtendedClientTest"), "AWS_ENDPOINT_URL_S3="+thirdparty.StartMoto(t))
}

func TestGeneratedJavaClient(t *testing.T) {
	t.Parallel()
	java := buildJava(t, "openapi")
	startService(t, nil).run(t, java.junit("RestGuideTest"))
}
