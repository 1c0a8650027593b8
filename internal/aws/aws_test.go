package aws

import (
	"net/http/httptest"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestEndpoint(t *testing.T) {
	for region, domain := range map[string]string{"us-east-1": "amazonaws.com", "us-gov-west-1": "amazonaws.com", "cn-north-1": "amazonaws.com.cn"} {
		if got, err := endpoint(t.Context(), sdk.Config{Region: region}, "ec2"); err != nil || got != "https://ec2."+region+"."+domain {
			t.Errorf("%s: got %s, %v", region, got, err)
		}
	}
}

func TestInvalidResponseIsNotAnEmptyList(t *testing.T) {
	endless := "<DescribeInstancesResponse><nextToken>1</nextToken></DescribeInstancesResponse>"
	for _, body := range []string{"", "{}", "<html></html>", "<DescribeInstancesResponse><reservationSet>", endless} {
		server := httptest.NewServer(weirtest.Always(200, body))
		defer server.Close()
		c := sdk.Config{BaseEndpoint: &server.URL, HTTPClient: server.Client(), Credentials: credentials.NewStaticCredentialsProvider("id", "secret", "")}
		if all, err := RunningInstances(t.Context(), c, nil); err == nil {
			t.Errorf("%q: got %v without an error", body, all)
		}
	}
}
