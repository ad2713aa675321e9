using System.Security.Cryptography;
using System.Text;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Model;
using Pryvd.Model.Git;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;

namespace Pryvd.Cli.Git;

/// <summary>
/// Brings a project to the newest commit of its branch. A round may be cut off at any step: the next one, on any node, goes on
/// from the record and from the project's history.
/// </summary>
internal sealed class Follower(Call call, string project, FollowSandbox sandbox)
{
    /// <summary>A build that crashes its node must not go from node to node.</summary>
    private const int MaxAttempts = 3;

    /// <summary>Shorter outages of the git server are not recorded.</summary>
    private const int MaxQuietFetchFailures = 2;

    private readonly FollowStore _store = new(call, project);
    private int _fetchFailures;
    private string? _deployKey;

    public async Task RunRoundAsync()
    {
        if (await _store.ReadAsync() is not { State: not FollowState.Paused } record)
        {
            return;
        }

        if (record.State == FollowState.Deploying)
        {
            // After this, the interrupted deploy cannot add a version that the history below lacks.
            await _store.RevokeCredentialAsync();
        }

        var history = await _store.ReadHistoryAsync();
        if (await FindReasonToPauseAsync(record, history) is { } reason)
        {
            Log($"paused, because {reason}.");
            await _store.WriteAsync(record with { State = FollowState.Paused, Reason = reason });
        }
        else if (record.State == FollowState.Deploying && FindApplied(record, history) is { } applied)
        {
            await FinishAsync(record, await AwaitOutcomeAsync(applied));
        }
        else if (await FindWorkAsync(record) is { } next)
        {
            await DeployAsync(
                next with
                {
                    Version = history.Versions.FirstOrDefault()?.Version ?? 0,
                },
                history.Deleted is not null
            );
        }
    }

    private static ComponentVersion? FindApplied(FollowRecord record, GetComponentHistoryReply history) =>
        history.Versions.FirstOrDefault(version => version.Version > record.Version && version.Commit == record.Commit);

    private async Task<string?> FindReasonToPauseAsync(FollowRecord record, GetComponentHistoryReply history)
    {
        // The daemon's own versions are automatic rollbacks and the updates of the maintenance window.
        var manual = history.Versions.FirstOrDefault(version =>
            version.Version > record.Version && version.Commit.Length == 0 && version.Actor.Split('@')[0] is not ("" or "pryvd")
        );
        if (manual is not null)
        {
            return $"{Lines.ActorName(manual.Actor)} has made version {manual.Version} by hand";
        }

        return (await new ProjectServices(call, project).FindAsync())?.Component switch
        {
            null when record.WasRunning => "it was deleted",
            { Stopped: true } when record.WasRunning => "it was stopped",
            _ => null,
        };
    }

    /// <summary>Returns the record of the deploy that is due, after checking out its commit, or null.</summary>
    private async Task<FollowRecord?> FindWorkAsync(FollowRecord record)
    {
        var variables = FingerprintOf(await _store.ReadVariablesAsync(reveal: false));

        // Each read of a secret makes an audit record.
        _deployKey ??= await _store.ReadDeployKeyAsync();
        string? commit;
        try
        {
            var isTried =
                record.State is FollowState.Deployed or FollowState.Failed
                && (await sandbox.ReadHeadAsync(_deployKey), variables) == (record.Commit, record.Variables);
            commit = isTried ? null : await sandbox.CheckOutAsync(_deployKey);
        }
        catch (CliException failure)
        {
            Log($"the repository cannot be read: {failure.Message}");
            _deployKey = ++_fetchFailures <= MaxQuietFetchFailures ? null : _deployKey;
            if (record.FetchError.Length == 0 && (_fetchFailures > MaxQuietFetchFailures || record.State == FollowState.Waiting))
            {
                await _store.WriteAsync(record with { FetchError = failure.Message });
            }

            return null;
        }

        _fetchFailures = 0;
        if (record.FetchError.Length > 0)
        {
            await _store.WriteAsync(record = record with { FetchError = "" });
        }

        var attempts = record.State == FollowState.Deploying && record.Commit == commit ? record.Attempts : 0;
        return commit is null
            ? null
            : record with
            {
                State = FollowState.Deploying,
                Commit = commit,
                Variables = variables,
                Attempts = attempts + 1,
                Reason = "",
            };
    }

    private async Task DeployAsync(FollowRecord record, bool isDeleted)
    {
        if (record.Attempts > MaxAttempts)
        {
            await FinishAsync(record, $"It was interrupted {MaxAttempts} times");
            return;
        }

        await _store.WriteAsync(record);
        Log($"deploying commit {record.Commit}.");
        var before = await ReadStatusAsync();
        var node = await call.Read(options => call.Daemon.Nodes.GetNodeAsync(new GetNodeRequest { Node = before.Node }, options));
        var variables = await _store.ReadVariablesAsync(reveal: true);

        // A deploy by hand during the build must not be overwritten.
        string[] condition = isDeleted ? [] : [$"--if-version={record.Version}"];
        var result = await sandbox.DeployAsync(
            project,
            [$"--commit={record.Commit}", .. condition],
            variables,
            node.Node.Address,
            await GrantAsync()
        );
        if (result.ExitCode != ExitCode.Done && (result.ExitCode == ExitCode.NoLeader || await WasDisturbedAsync(record, before)))
        {
            Log("the deploy was interrupted, and continues in the next round.");
            return;
        }

        await FinishAsync(record, result.ExitCode == ExitCode.Done ? null : result.Errors);
    }

    /// <summary>Whether the commit may not be the cause of a failure: the leader has changed, or another deploy came first.</summary>
    private async Task<bool> WasDisturbedAsync(FollowRecord record, StatusReply before)
    {
        var history = await _store.ReadHistoryAsync();
        return (await ReadStatusAsync()).Term != before.Term
            || (FindApplied(record, history) is null && history.Versions.Any(version => version.Version > record.Version));
    }

    /// <summary>Returns why a version has failed, or null when it is healthy.</summary>
    private async Task<string?> AwaitOutcomeAsync(ComponentVersion applied)
    {
        if (applied.Fate != "open")
        {
            return applied.Fate == "failed" ? $"Version {applied.Version} failed: {applied.Reason}" : null;
        }

        try
        {
            await new HealthyWait(call).Run(new Dictionary<string, long> { [project] = applied.Version });
            return null;
        }
        catch (CliException failure) when (failure.ExitCode != ExitCode.NoLeader && !call.Stop.IsCancellationRequested)
        {
            return failure.Message;
        }
    }

    /// <param name="error">Null for a success.</param>
    private async Task FinishAsync(FollowRecord record, string? error)
    {
        await _store.WriteAsync(
            record with
            {
                State = error is null ? FollowState.Deployed : FollowState.Failed,
                Reason = error ?? "",
                WasRunning = await new ProjectServices(call, project).FindAsync() is { Component.Stopped: false },
                EndedMs = call.Terminal.Clock.GetUtcNow().ToUnixTimeMilliseconds(),
            }
        );

        // The write has shown that no other follower has taken over, whose credential would have this name.
        await _store.RevokeCredentialAsync();
        Log($"commit {record.Commit} {(error is null ? "is deployed" : "has failed")}.");
    }

    /// <summary>Each deploy has a credential of its own, so none is stored, and none outlasts its deploy.</summary>
    private async Task<string> GrantAsync()
    {
        var credential = Credential.Generate();
        var request = new CreateGrantRequest
        {
            Name = _store.Follower,
            Role = Grant.NameOf(AccessRole.Deploy),
            Namespace = NamespaceName.OfComponent(project),
            Projects = { NamespaceName.Local(project) },
            TtlSeconds = (long)FollowSandbox.DeployTimeout.TotalSeconds,
            Replace = true,
            KeyHash = credential.KeyHash(),
            ProofKey = credential.ProofKey,
        };
        await call.Write(request, options => call.Daemon.Grants.CreateGrantAsync(request, options));
        return credential.Reveal();
    }

    private Task<StatusReply> ReadStatusAsync() =>
        call.Read(options => call.Daemon.Cluster.GetStatusAsync(new StatusRequest(), options));

    private static string FingerprintOf(IEnumerable<Var> variables)
    {
        var versions = string.Join('\n', variables.Select(item => $"{item.Key} {item.Version}"));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(versions)));
    }

    private void Log(string text) => call.Terminal.Error.WriteLine(Visible.Sanitize(text));
}
