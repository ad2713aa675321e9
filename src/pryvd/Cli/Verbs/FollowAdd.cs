using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Git;
using Pryvd.Cli.Parsing;
using Pryvd.Model;
using Pryvd.Model.Git;
using Pryvd.Specs.Compose;

namespace Pryvd.Cli.Verbs;

internal static class FollowAdd
{
    private static readonly TimeSpan DefaultInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(5);

    public static Verb Create(GlobalOptions globals)
    {
        var name = FollowVerbs.Project();
        var repository = new Argument<string>("REPOSITORY") { Description = "An ssh address, or a public https address" };
        var branch = new Option<string>("--branch") { Description = "The branch to deploy [default: main]", HelpName = "BRANCH" };
        var folder = new Option<string>("--folder")
        {
            Description = "The folder of the compose file in the repository [default: its top]",
            HelpName = "PATH",
        };
        var envFile = new Option<string>("--env-file")
        {
            Description = "Store the variables of this file as secrets, which each deploy adds to .env",
            HelpName = "FILE",
        };
        var hostKey = new Option<string>("--ssh-host-key")
        {
            Description = "The git server's fingerprint, as in SHA256:... [default: the key that it shows the first time]",
            HelpName = "FINGERPRINT",
        };
        var every = Flags.Duration("--every", "How often to look for a new commit [default: 1m]");
        var yes = Flags.Yes();
        return new Verb(
            "add",
            "Deploy each new commit of a git branch, and print the deploy key",
            "pryvd follow add shop git@github.com:acme/shop.git --env-file .env",
            "pryvd follow add shop git@github.com:acme/shop.git --namespace staging --branch next --folder deploy"
        )
        {
            name,
            repository,
            branch,
            folder,
            envFile,
            hostKey,
            every,
            yes,
        }.WithAction(globals, async call =>
        {
            var (project, interval) = (call.Value(name), call.Value(every) ?? DefaultInterval);
            var source = new GitSource(call.Value(repository), call.Value(branch) ?? "main", call.Value(folder) ?? ".", "");
            source.Validate();
            if (!Names.IsName(Model.Namespaces.NamespaceName.Local(project)))
            {
                throw CliException.Usage($"'{Visible.Sanitize(project)}' is not the name of a project.");
            }

            if (interval < MinInterval || interval > TimeSpan.FromDays(1))
            {
                throw CliException.Usage("--every must be from 5s to 1d.");
            }

            var variables = call.Value(envFile) is { } path ? await ReadVariablesAsync(call, project, path) : [];
            var store = new FollowStore(call, project);
            var previous = await ReadPreviousAsync(call, store, project);
            var keys = source.Server is { } server
                ? await new SshKeys(call, "pryvd-" + store.Follower).PrepareAsync(
                    server,
                    previous?.Repository == source.Repository ? await store.ReadDeployKeyAsync() : "",
                    previous?.HostKey ?? "",
                    call.Value(hostKey)
                )
                : null;
            source = source with { HostKey = keys?.HostKey ?? "" };
            var trust = keys is null ? "" : $"{source.Server!.Host} has the host key {keys.Fingerprint}. ";
            await Question.Confirm(
                call,
                call.Value(yes),
                $"{trust}The newest commit of {source.Branch} will be deployed to {project}, and then each new one. "
                    + "Anyone who can push to that branch can read and change the project's data and secrets."
            );

            await new VarBatchWriter(call).RunAsync(variables);
            await StartAsync(call, store, project, source, interval, keys?.Key ?? "");
            call.Output.Print(
                new JsonObject
                {
                    ["follower"] = store.Follower,
                    ["deploy_key"] = keys?.PublicKey,
                    ["host_key"] = keys?.Fingerprint,
                },
                keys is null ? [] : [keys.PublicKey]
            );
            var instruction = keys is null ? "" : $"{trust}Add the key above to the repository as a read-only deploy key. ";
            Report.Note(
                call.Terminal,
                $"{instruction}{project} follows {source.Branch}. 'pryvd follow list' shows the result of each deploy."
            );
        });
    }

    /// <summary>Returns what the project has followed so far, or null.</summary>
    /// <exception cref="CliException">The cluster cannot run a follower of that name.</exception>
    private static async Task<GitSource?> ReadPreviousAsync(Call call, FollowStore store, string project)
    {
        var status = await call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));
        if (status.SupportedVersion < FollowRecord.MinVersion)
        {
            throw new CliException(
                ExitCode.Conflict,
                "Following a branch needs pryvd 0.11 on all nodes.",
                "run 'pryvd cluster upgrade'"
            );
        }

        if (await new ProjectServices(call, store.Follower).FindAsync() is not { } current)
        {
            return null;
        }

        return FollowRun.SourceOf(project, current.Component.SpecJson)
            ?? throw new CliException(ExitCode.Conflict, $"The name {store.Follower}, which the follower needs, is in use.");
    }

    /// <summary>The follower exists before its key does, because only then can no restricted credential read its variables.</summary>
    private static async Task StartAsync(
        Call call,
        FollowStore store,
        string project,
        GitSource source,
        TimeSpan interval,
        string key
    )
    {
        var file = new ComponentFile { Name = $"{store.Follower}.yaml", Yaml = FollowRun.FileOf(project, source, interval) };
        var request = new ApplyComponentsRequest { Files = { file } };
        var reply = await call.Write(request, options => call.Daemon.Components.ApplyComponentsAsync(request, options));
        await new HealthyWait(call.ToStandardError()).Run(new Dictionary<string, long> { [store.Follower] = reply.Versions[0] });

        var version = (await store.ReadHistoryAsync()).Versions.FirstOrDefault()?.Version ?? 0;
        await store.ReadAsync();
        await store.WriteAsync(
            new FollowRecord(project, source.Repository, source.Branch, FollowState.Waiting, version),
            Secret("", FollowRecord.DeployKey, key)
        );
    }

    private static async Task<List<VarAssignment>> ReadVariablesAsync(Call call, string project, string path)
    {
        var variables = EnvFile.Read(
            await BoundedText.FromFile(path, ComposeFolder.MaxBytes, call.Stop),
            call.Terminal.Environment
        );
        return
        [
            .. from variable in variables.Reverse().DistinctBy(item => item.Name)
            where variable.Value is not null
            select Secret($"{VarScope.ForComponent(project)}", FollowRecord.VariablePrefix + variable.Name, variable.Value!),
        ];
    }

    private static VarAssignment Secret(string scope, string key, string value) =>
        new()
        {
            Scope = scope,
            Key = key,
            Json = JsonValue.Create(value).ToJsonString(),
            Secret = true,
        };
}
