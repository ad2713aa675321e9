using Pryv.V1;
using Pryvd.Tests.Identity;

namespace Pryvd.Tests.Cli;

/// <summary>A script plays the container engine. Its tags are files that contain an image id.</summary>
public sealed class LocalBuildsTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_built_image_is_sent_although_another_job_has_moved_its_tag()
    {
        var (_, images) = await PlanAsync("web: { build: . }", afterBuild: "echo theirs >tag-shop-web");

        Assert.Equal(["sha256:ours"], images);
        Assert.Equal([_folder.In("tag-shop-web")], Directory.GetFiles(_folder.In(""), "tag-*"));
    }

    [Theory]
    [InlineData("true", true)]
    [InlineData("echo theirs >tag-shop-base", false)]
    public async Task An_image_is_sent_only_if_it_was_built_from_the_projects_own_base(string afterBuild, bool isSent)
    {
        var (run, images) = await PlanAsync(
            "web: { build: { dockerfile_inline: FROM shop-base } }, base: { build: . }",
            afterBuild
        );

        Assert.Equal(isSent, images.Count > 0);
        Assert.Equal(!isSent, run.Error.ToString().Contains("replaced the image shop-base", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_a_terminal_a_new_project_asks_for_yes_before_it_is_built()
    {
        var (run, _) = await PlanAsync("web: { build: . }", afterBuild: "true", verb: "apply");

        Assert.Equal(Pryvd.Cli.ExitCode.WrongUsage, run.ExitCode);
        Assert.Contains("add --yes", run.Error.ToString(), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(_folder.In(""), "tag-*"));
    }

    private async Task<(CliRun Run, List<string> Images)> PlanAsync(string services, string afterBuild, string verb = "plan")
    {
        var engine = $$"""
            #!/bin/sh
            cd {{_folder.In("")}}
            for last; do :; done
            case "$1 $2" in
              build*) for word; do case $word in --tag=*) word=${word#*=}; echo ours >"tag-${word##*/}" ;; esac; done; {{afterBuild}} ;;
              "image inspect") echo "[{\"Id\":\"$(cat "tag-${last##*/}")\",\"Config\":{} }]" ;;
              "image rm") rm "tag-${last##*/}" ;;
              *) exit 1 ;;
            esac
            """;
        await File.WriteAllTextAsync(_folder.In("docker"), engine);
        File.SetUnixFileMode(_folder.In("docker"), UnixFileMode.UserRead | UnixFileMode.UserExecute);
        await File.WriteAllTextAsync(_folder.In("compose.yaml"), $"name: shop\nservices: {{ {services} }}\n");
        await using var daemon = await FakeDaemon.Started();
        daemon.On<GetComponentRequest>(_ => throw FakeDaemon.Rejection(Grpc.Core.StatusCode.NotFound, ""));
        daemon.On<FindImageRequest>(request => new FindImageReply
        {
            Architecture = "amd64",
            Image = new ArtifactContent { ImageId = request.ImageId },
        });
        var run = new CliRun(daemon) { Environment = { ["PATH"] = _folder.In("") } };
        await run.ExecuteAsync(["component", verb, _folder.In("compose.yaml")]);
        return (run, [.. daemon.RequestsOf<FindImageRequest>().Select(request => request.ImageId).Where(id => id.Length > 0)]);
    }
}
