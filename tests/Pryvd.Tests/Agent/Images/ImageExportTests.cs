using Pryvd.Agent.Images;

namespace Pryvd.Tests.Agent.Images;

/// <summary>R11: a new user's first component usually has an image that the node does not have yet.</summary>
public sealed class ImageExportTests
{
    [Theory]
    [InlineData("redis:7", "dial tcp: lookup registry-1.docker.io: network is unreachable", "docker save -o image.tar redis:7")]
    [InlineData("redis:7", "toomanyrequests: You have reached your pull rate limit", "limit with a login: pryvd var set")]
    [InlineData("redis:77", "reading manifest 77 in docker.io/library/redis: manifest unknown", "Check the name")]
    [InlineData(
        "acme/core",
        "pull access denied for acme/core, repository does not exist or may require 'docker login'",
        "pryvd var set --secret registry_login.docker.io=@FILE"
    )]
    [InlineData(
        "registry.example:5000/core:1",
        "unauthorized: authentication required",
        "registry_login.registry.example_5000=@FILE"
    )]
    [InlineData(
        "registry.example/core:1",
        "Head \"https://registry.example/v2/core/manifests/1\": no basic auth credentials",
        "registry_login.registry.example=@FILE"
    )]
    public void A_failed_pull_comes_with_advice(string image, string reason, string advice) =>
        Assert.Contains(advice, ImageExport.AdviceFor(image, reason), StringComparison.Ordinal);
}
