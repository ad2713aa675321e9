using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Verbs;
using Pryvd.Model;
using Pryvd.Model.Git;

namespace Pryvd.Cli.Git;

/// <summary>Reads and writes what the cluster stores for the follower of one project.</summary>
internal sealed class FollowStore(Call call, string project)
{
    private long _recordVersion;

    public string Follower { get; } = FollowRecord.FollowerOf(project);

    private string Scope => $"{VarScope.ForComponent(Follower)}";

    /// <summary>Returns null if the project follows no branch.</summary>
    public async Task<FollowRecord?> ReadAsync()
    {
        var stored = await FindAsync(FollowRecord.Key, reveal: false);
        _recordVersion = stored?.Version ?? 0;
        return stored is not null && FollowRecord.Parse(stored.Json, Follower) is { } record && record.Project == project
            ? record
            : null;
    }

    /// <exception cref="CliException">The project follows no branch.</exception>
    public async Task<FollowRecord> RequireAsync() =>
        await ReadAsync()
        ?? throw new CliException(
            ExitCode.NotFound,
            $"{Visible.Sanitize(project)} follows no branch.",
            "'pryvd follow list' shows the projects that do"
        );

    /// <exception cref="RpcException">Another writer has changed the record since this one read it.</exception>
    public async Task WriteAsync(FollowRecord record, params VarAssignment[] more)
    {
        var assignment = new VarAssignment
        {
            Key = FollowRecord.Key,
            Json = record.ToJson(),
            IfVersion = _recordVersion,
        };
        var request = new SetVarsRequest { Scope = Scope, Vars = { assignment, more } };
        _recordVersion = (await VarSet.Send(call, request)).Versions[0];
    }

    public async Task DeleteAsync(string key)
    {
        if (await FindAsync(key, reveal: false) is not null)
        {
            var request = new DeleteVarRequest { Scope = Scope, Key = key };
            await call.Write(request, options => call.Daemon.Vars.DeleteVarAsync(request, options));
        }
    }

    /// <summary>Returns an empty text for a repository that needs no key.</summary>
    public async Task<string> ReadDeployKeyAsync() =>
        await FindAsync(FollowRecord.DeployKey, reveal: true) is { } stored ? JsonText.Bare(stored.Json) : "";

    /// <summary>Returns the project's variables for the file .env.</summary>
    public async Task<IReadOnlyList<Var>> ReadVariablesAsync(bool reveal)
    {
        var request = new ListVarsRequest
        {
            Scope = $"{VarScope.ForComponent(project)}",
            Prefix = FollowRecord.VariablePrefix,
            Reveal = reveal,
        };
        return (await Pages.All(call, request)).Vars;
    }

    /// <summary>Returns an empty history for a project that does not exist.</summary>
    public async Task<GetComponentHistoryReply> ReadHistoryAsync()
    {
        try
        {
            return await Versions.Read(call, project, new ReadMode());
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            return new GetComponentHistoryReply();
        }
    }

    /// <summary>Ends a deploy that is still running, wherever it runs.</summary>
    public async Task RevokeCredentialAsync()
    {
        var request = new RevokeGrantRequest { Name = Follower };
        try
        {
            await call.Write(request, options => call.Daemon.Grants.RevokeGrantAsync(request, options));
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            // No deploy has begun yet.
        }
    }

    private async Task<Var?> FindAsync(string key, bool reveal)
    {
        var request = new ListVarsRequest
        {
            Scope = Scope,
            Prefix = key,
            Reveal = reveal,
        };
        return (await Pages.All(call, request)).Vars.FirstOrDefault(item => item.Key == key);
    }
}
