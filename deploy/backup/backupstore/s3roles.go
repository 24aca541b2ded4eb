package backupstore

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"

	"dms/tenancy/base/textfile"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/endpointcreds"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

const maxTokenFile = 64 << 10

// roleOptions adapt the SDK's sources of temporary credentials. A token follows no redirect, and its file is decoded like every other
// text file. The SDK calls each function twice, the first time without a client.
func roleOptions(transport http.RoundTripper) []func(*config.LoadOptions) error {
	client := &http.Client{Transport: transport, Timeout: roleTimeout, CheckRedirect: NoRedirect}
	return []func(*config.LoadOptions) error{
		config.WithWebIdentityRoleCredentialOptions(func(o *stscreds.WebIdentityRoleOptions) {
			if original, ok := o.Client.(*sts.Client); ok {
				o.Client = webIdentityClient{adaptSTS(original, client)}
			}
		}),
		config.WithAssumeRoleCredentialOptions(func(o *stscreds.AssumeRoleOptions) {
			o.TokenProvider = askForMFACode
			if original, ok := o.Client.(*sts.Client); ok {
				o.Client = adaptSTS(original, client)
			}
		}),
		config.WithEndpointCredentialOptions(func(o *endpointcreds.Options) {
			o.HTTPClient = client
			if file := o.AuthorizationTokenProvider; file != nil {
				o.AuthorizationTokenProvider = endpointcreds.TokenProviderFunc(func() (string, error) {
					content, err := file.GetToken()
					if err != nil {
						return "", err
					}
					return decodeToken(content)
				})
			}
		}),
	}
}

// adaptSTS applies AWS_ENDPOINT_URL, which the SDK's chain ignores: it would send the token for another provider to Amazon.
func adaptSTS(original *sts.Client, client *http.Client) *sts.Client {
	return sts.New(original.Options(), func(o *sts.Options) {
		o.HTTPClient = client
		o.Region = cmp.Or(o.Region, "us-east-1")
		if endpoint := os.Getenv("AWS_ENDPOINT_URL"); o.BaseEndpoint == nil && endpoint != "" {
			o.BaseEndpoint = &endpoint
		}
	})
}

// webIdentityClient decodes the token, which the SDK sends as its file has it.
type webIdentityClient struct{ *sts.Client }

func (c webIdentityClient) AssumeRoleWithWebIdentity(ctx context.Context, in *sts.AssumeRoleWithWebIdentityInput, options ...func(*sts.Options)) (*sts.AssumeRoleWithWebIdentityOutput, error) {
	token, err := decodeToken(*in.WebIdentityToken)
	if err != nil {
		return nil, err
	}
	in.WebIdentityToken = &token
	return c.Client.AssumeRoleWithWebIdentity(ctx, in, options...)
}

func decodeToken(content string) (string, error) {
	token, err := textfile.Read(strings.NewReader(content), maxTokenFile)
	if err != nil {
		return "", fmt.Errorf("token file: %w", err)
	}
	return string(token), nil
}

// askForMFACode serves a profile with mfa_serial.
func askForMFACode() (code string, _ error) {
	fmt.Fprint(os.Stderr, "MFA code for the AWS profile: ")
	if _, err := fmt.Fscanln(os.Stdin, &code); err != nil {
		return "", fmt.Errorf("the AWS profile has mfa_serial, but standard input has no code: %w", err)
	}
	return code, nil
}
