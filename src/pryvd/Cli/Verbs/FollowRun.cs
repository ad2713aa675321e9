using System.CommandLine;
using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Git;
using Pryvd.Cli.Parsing;
using Pryvd.Model.Git;

namespace Pryvd.Cli.Verbs;

/// <summary>The program of a follower. Stored components call it, so its arguments must stay compatible.</summary>
internal static class FollowRun
{
    private const string Name = "run";

    /// <summary>Returns the component file of a project's follower.</summary>
    public static string FileOf(string project, GitSource source, TimeSpan interval)
    {
        string[] arguments = [project, source.Repository, source.Branch, source.Folder, $"{(int)interval.TotalSeconds}"];
        string[] command =
        [
            "pryvd",
            "follow",
            Name,
            .. arguments,
            .. source.HostKey.Length > 0 ? [source.HostKey] : (string[])[],
        ];
        return $$"""
            component: {{FollowRecord.FollowerOf(project)}}
            command: [{{string.Join(", ", command.Select(word => JsonValue.Create(word).ToJsonString()))}}]
            user: root
            home: anywhere
            exclusive: false
            constraints: [{ tag: operate, not: "no" }]
            update: { healthy_for: 0s }
            """;
    }

    /// <summary>Returns null unless the spec is that of the project's follower.</summary>
    public static GitSource? SourceOf(string project, string specJson) =>
        Model.Components.SpecJson.Read(specJson).Command.ToArray()
            is ["pryvd", "follow", Name, var followed, var repository, var branch, var folder, _, .. var hostKey]
        && followed == project
            ? new GitSource(repository, branch, folder, hostKey.FirstOrDefault(""))
            : null;

    public static Verb Create(GlobalOptions globals)
    {
        var (project, repository) = (new Argument<string>("NAME"), new Argument<string>("REPOSITORY"));
        var (branch, folder) = (new Argument<string>("BRANCH"), new Argument<string>("FOLDER"));
        var seconds = new Argument<int>("SECONDS");
        var hostKey = new Argument<string?>("HOST_KEY") { Arity = ArgumentArity.ZeroOrOne };
        var verb = new Verb(
            Name,
            "Deploy each new commit of a branch (used by 'pryvd follow add')",
            "pryvd follow run shop https://example.com/shop.git main . 60"
        )
        {
            Hidden = true,
        };
        Array.ForEach<Argument>([project, repository, branch, folder, seconds, hostKey], verb.Add);
        return verb.WithAction(globals, async call =>
        {
            var data = call.Terminal.Environment("PRYVD_DATA")
                ?? throw CliException.Usage("PRYVD_DATA is not set.", "'pryvd follow add' starts this command on a node");
            var source = new GitSource(
                call.Value(repository),
                call.Value(branch),
                call.Value(folder),
                call.Optional(hostKey) ?? ""
            );
            source.Validate();
            var follower = new Follower(call, call.Value(project), new FollowSandbox(call, source, data));
            await RunAsync(call, follower, TimeSpan.FromSeconds(call.Value(seconds)));
        });
    }

    /// <summary>Ends after an upgrade of the daemon, so that the node starts the new program.</summary>
    private static async Task RunAsync(Call call, Follower follower, TimeSpan interval)
    {
        using var timer = new PeriodicTimer(interval, call.Terminal.Clock);
        string? firstVersion = null;
        do
        {
            try
            {
                var status = await call.Once(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
                if (status.Version != (firstVersion ??= status.Version))
                {
                    return;
                }

                await follower.RunRoundAsync();
            }
            catch (Exception failure) when (failure is RpcException or CliException && !call.Stop.IsCancellationRequested)
            {
                Report.Failure(call.Terminal, await call.Explain(failure));
                call.ReconnectOnNextUse();
            }
        } while (await timer.WaitForNextTickAsync(call.Stop));
    }
}
