using System.Globalization;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Health;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Receivers;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Store;
using ResolvedVar = Pryv.V1.ResolvedVar;

namespace Pryvd.Api;

/// <summary>Sets, deletes, reads, resolves and watches variables.</summary>
internal sealed class VarService(NodeHost host, Reads reads, Writes writes, Watches watches, Secrets secrets) : Vars.VarsBase
{
    private const string SetMethod = "/pryv.v1.Vars/SetVars";
    private const string DeleteMethod = "/pryv.v1.Vars/DeleteVar";
    private const int DefaultPageSize = 1_000;
    private const int MaxListed = 10;

    public void Register()
    {
        secrets.Register();
        writes.Register<SetVarsRequest>(
            SetMethod,
            "var set",
            request => request.RequestId,
            (request, envelope) => envelope.SetVars = Sealed(request)
        );
        writes.Register<DeleteVarRequest>(
            DeleteMethod,
            "var delete",
            request => request.RequestId,
            (request, envelope) => envelope.DeleteVars = Delete(request)
        );
    }

    public override async Task<WriteReply> SetVars(SetVarsRequest request, ServerCallContext context)
    {
        var requested = VarRequests.Writes(request);
        var (before, _) = await reads.GetViewAsync(new ReadMode { Stale = true }, context);
        var names = requested.ConvertAll(write => VarRequests.Name(write.Scope, write.Key));
        if (request.Vars.FirstOrDefault(item => item.Key == BackupSettings.ToKey) is { } location)
        {
            RequireSafeRepository(location.Json);
        }

        var notes = KeepSecrets(request, names, before);
        var reply = await writes.SendAsync<WriteReply>(
            request,
            requested.Count == 1 ? Subject(requested[0]) : Subjects(requested),
            context,
            SetMethod
        );
        reply.Notes.AddRange(notes);
        if (FindTimerConflict(requested, before.State.Settings) is { } conflict)
        {
            reply.Notes.Add(conflict);
        }

        reply.Notes.AddRange(names.Select(name => FrontDoorVars.FindWarning(before.State, name)).OfType<string>());
        return await WithUsesAsync(reply, before, names, context);
    }

    /// <summary>'backup setup' sets a folder on the node that has it.</summary>
    private void RequireSafeRepository(string json)
    {
        var homes = new Agent.Core.AgentPaths(host.Folder.Path).Homes;
        if (
            BackupSettings.Validate(BackupSettings.ToKey, json) is null
            && RepositoryFolder.FindError(ExtraVar.Unquote(json), host.RequireSession().NodeName, homes) is { } error
        )
        {
            throw Errors.Invalid($"Nothing was changed: {error}.");
        }
    }

    public override async Task<WriteReply> DeleteVar(DeleteVarRequest request, ServerCallContext context)
    {
        var name = VarRequests.Name(request.Scope, request.Key);
        var (before, _) = await reads.GetViewAsync(new ReadMode { Stale = true }, context);
        try
        {
            var reply = await writes.SendAsync<WriteReply>(request, $"var/{name.Scope}/{name.Key}", context);
            return await WithUsesAsync(reply, before, [name], context);
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.NotFound)
        {
            throw NotFound(before.State.Vars, name, context);
        }
    }

    /// <summary>
    /// Restores a variable's previous value. This is sent as an ordinary write, which a leader of any version understands.
    /// </summary>
    public override async Task<RollbackVarReply> RollbackVar(RollbackVarRequest request, ServerCallContext context)
    {
        var name = VarRequests.Name(request.Scope, request.Key);
        var (view, _) = await reads.GetViewAsync(new ReadMode(), context);
        var history = view.VarHistory(name, revealSecrets: true);
        if (history.Count == 0)
        {
            throw NotFound(view.State.Vars, name, context);
        }

        var previous = FindPrevious(history, request.Version)
            ?? throw Errors.NotFound(
                request.Version > 0
                    ? $"Version {request.Version} of {name.Key} in scope {name.Scope} is no longer stored, or records a "
                        + $"deletion; 'pryvd var history {name.Key}' shows the available versions."
                    : $"There is no earlier value of {name.Key} in scope {name.Scope}; if the variable was set by "
                        + $"mistake, 'pryvd var delete {name.Key}' removes it."
            );
        var currentVersion = history[0].Deleted ? 0 : history[0].Version;
        var set = new VarAssignment
        {
            Scope = name.Scope.ToString(),
            Key = name.Key,
            Json = await secrets.OpenAsync(previous, context),
            // Stores the restored value as a secret if any later version of the variable was a secret, because the old value may
            // be sensitive too. The variable's history masks such values for the same reason.
            Secret = previous.IsSecret || history.Any(item => item.Version > previous.Version && item.IsSecret),
            IfVersion = request.HasIfVersion ? request.IfVersion : currentVersion,
        };
        var reply = await SetVars(new SetVarsRequest { RequestId = request.RequestId, Vars = { set } }, context);
        return new RollbackVarReply
        {
            Index = reply.Index,
            Version = reply.Versions[0],
            Former = previous.Version,
            Notes = { reply.Notes },
        };
    }

    public override async Task<GetVarReply> GetVar(GetVarRequest request, ServerCallContext context)
    {
        var name = VarRequests.Name(request.Scope, request.Key);
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var item = view.State.Vars.Find(name) ?? throw NotFound(view.State.Vars, name, context);
        var shown = await secrets.ShowAsync([item], request.Reveal, context);
        return new GetVarReply { Var = shown[0], Info = info };
    }

    public override async Task<ListVarsReply> ListVars(ListVarsRequest request, ServerCallContext context)
    {
        var scope = request.Scope.Length > 0 ? VarRequests.Scope(request.Scope) : (VarScope?)null;
        var limit = ReplySize.Limit(request.PageSize, DefaultPageSize, ReadView.MaxPage, "page_size");
        if (request.MostCharacters < 0)
        {
            throw Errors.Invalid(
                $"most_characters is {request.MostCharacters}; specify a positive number, or omit it to get complete values."
            );
        }

        if (request.PageToken.Length > 0 && !VarName.TryParse(request.PageToken, out _))
        {
            throw Errors.Invalid(
                $"'{Clip.To(request.PageToken, 80)}' is not a valid page token; use the one from the previous reply, or omit it for the first page."
            );
        }

        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var (sees, search) = (Visibility.For(context), new TextSearch(request.Text));
        var page = view.Vars(scope, request.Prefix, request.PageToken, limit, item =>
            sees.Scope(item.Name.Scope) && (search.IsEmpty || search.Matches($"{item.Name} {VarMessages.ToProto(item).Json}"))
        );
        var items = ReplySize.TakeFitting(page.Vars, item => VarMessages.Size(item, request.MostCharacters));
        var shown = await secrets.ShowAsync(items, request.Reveal, context);
        return new ListVarsReply
        {
            Vars = { shown.Select(item => VarMessages.Truncate(item, request.MostCharacters)) },
            Info = info,
            NextPageToken = items.Count < page.Vars.Count ? items[^1].Name.ToString() : page.NextToken,
        };
    }

    public override async Task<GetVarHistoryReply> GetVarHistory(GetVarHistoryRequest request, ServerCallContext context)
    {
        var name = VarRequests.Name(request.Scope, request.Key);
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var history = view.VarHistory(name);
        if (history.Count == 0)
        {
            throw NotFound(view.State.Vars, name, context);
        }

        var fitting = ReplySize.TakeFitting(history, VarMessages.Size);
        var versions = fitting.Select(item => new VarVersion { Var = VarMessages.ToProto(item), Deleted = item.Deleted });
        return new GetVarHistoryReply
        {
            Versions = { versions },
            Info = info,
            LeftOut = history.Count - fitting.Count,
        };
    }

    public override async Task<ResolveVarsReply> ResolveVars(ResolveVarsRequest request, ServerCallContext context)
    {
        if (!Names.IsName(request.Node) || (request.Component.Length > 0 && !Names.IsName(request.Component)))
        {
            throw Errors.Invalid(
                "Specify a valid node name and, optionally, a component name; names have letters, digits and ._-."
            );
        }

        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var resolved = view.Resolve(KnownNode(view.State, request.Node), request.Component);
        var items = resolved.SelectMany(one => one.Shadowed.Prepend(one.Winner)).ToList();
        ReplySize.Require(
            items.Sum(item => (long)VarMessages.Size(item)),
            $"The variable list of node {request.Node}",
            "list the variables by scope, in pages"
        );
        var shown = await secrets.ShowAsync(items, request.Reveal, context);
        return Reply(resolved, shown, info);
    }

    public override Task WatchVars(
        WatchVarsRequest request,
        IServerStreamWriter<VarChange> responseStream,
        ServerCallContext context
    ) =>
        watches.RunAsync(context, responseStream, request.Since, _ => new VarFeed(
            request.Scope.Length > 0 ? VarRequests.Scope(request.Scope) : null,
            request.Prefix
        ));

    /// <summary>Runs on the leader. Builds the command with all secrets encrypted.</summary>
    private SetVars Sealed(SetVarsRequest request)
    {
        var writes = VarRequests.Writes(request);
        for (var i = 0; i < writes.Count; i++)
        {
            writes[i] = secrets.Sealed(writes[i], request.Vars[i]);
        }

        return new SetVars { Writes = { writes } };
    }

    /// <summary>Marks each write to an existing secret as secret.</summary>
    /// <returns>Informational messages for the caller.</returns>
    private static IReadOnlyList<string> KeepSecrets(SetVarsRequest request, List<VarName> names, ReadView view)
    {
        var secretIndexes = Enumerable
            .Range(0, names.Count)
            .Where(i =>
                request.Vars[i] is { Secret: false, Plain: false }
                && view.IsSecret(names[i])
                && !ReceiverSetting.IsKey(names[i].Key)
            )
            .ToList();
        secretIndexes.ForEach(i => request.Vars[i].Secret = true);
        var more = secretIndexes.Count > MaxListed ? $" and {secretIndexes.Count - MaxListed} more" : "";
        var stay = secretIndexes.Count == 1 ? "stays a secret" : "stay secrets";
        return secretIndexes.Count == 0
            ? []
            :
            [
                $"{string.Join(", ", secretIndexes.Take(MaxListed).Select(i => names[i].Key))}{more} {stay}; 'pryvd var "
                    + "set --plain' makes a value readable without --reveal.",
            ];
    }

    /// <param name="version">The version to find, or 0 for the latest one with a different value.</param>
    private static ExtraVar? FindPrevious(IReadOnlyList<ExtraVar> history, long version) =>
        history
            .Skip(version > 0 ? 0 : 1)
            .FirstOrDefault(item =>
                !item.Deleted
                && (
                    version > 0 ? item.Version == version : item.Json != history[0].Json || !item.Sealed.Equals(history[0].Sealed)
                )
            );

    /// <summary>
    /// Adds messages to the reply about the components that use the variables. The write is already committed, so a failure here
    /// does not fail the call.
    /// </summary>
    private async Task<WriteReply> WithUsesAsync(
        WriteReply reply,
        ReadView before,
        List<VarName> names,
        ServerCallContext context
    )
    {
        if (!VarUses.Any(before.State, names))
        {
            return reply;
        }

        try
        {
            var (after, _) = await reads.GetViewAsync(new ReadMode(), context);
            reply.Notes.AddRange(await VarUses.DescribeAsync(before.State, after.State, names, context.CancellationToken));
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            reply.Notes.Add(
                $"Could not determine which projects use the variable: {(failure as RpcException)?.Status.Detail ?? "timed out"}"
            );
        }

        return reply;
    }

    /// <summary>Such timers stay allowed, because they do no harm to a cluster without leases.</summary>
    private static string? FindTimerConflict(List<VarWrite> writes, Settings before)
    {
        long? Written(SettingRule rule) =>
            writes.Find(write => write.Key == rule.Key) is { } found
            && long.TryParse(found.Json.Span, CultureInfo.InvariantCulture, out var value)
                ? value
                : null;

        var (electionMs, deadMs) = (Written(SettingRule.ElectionMs), Written(SettingRule.DeadTimeoutMs));
        return electionMs is null && deadMs is null
            ? null
            : HealthTiming.FindConflict(electionMs ?? before.ElectionMs, deadMs ?? before.DeadTimeoutMs);
    }

    private static string Subject(VarWrite write) => $"var/{write.Scope}/{write.Key}";

    private static string Subjects(List<VarWrite> writes) =>
        string.Join(", ", writes.Take(MaxListed).Select(Subject))
        + (writes.Count > MaxListed ? $" and {writes.Count - MaxListed} more" : "");

    private static DeleteVars Delete(DeleteVarRequest request)
    {
        var name = VarRequests.Name(request.Scope, request.Key);
        var delete = new VarDelete { Scope = name.Scope.ToString(), Key = name.Key };
        if (request.HasIfVersion)
        {
            delete.IfVersion = request.IfVersion;
        }

        return new DeleteVars { Deletes = { delete } };
    }

    /// <summary>
    /// Resolves a node name or id. Also accepts the name of a node that has not joined yet, if that node was registered with
    /// 'node commission' or already has variables. Any other name is rejected as a probable typo.
    /// </summary>
    private static string KnownNode(ClusterState state, string node)
    {
        var isKnown = state.Commissioned.ContainsKey(node) || state.Vars.InScope(VarScope.ForNode(node)).Any();
        return state.Nodes.Find(node)?.Name
            ?? (
                isKnown
                    ? node
                    : throw Errors.NotFound(
                        $"There is no node '{node}', and no settings are stored for that name; 'pryvd node list' shows the existing ones."
                    )
            );
    }

    private static ResolveVarsReply Reply(IReadOnlyList<Model.ResolvedVar> resolved, IReadOnlyList<Var> shown, ReadInfo info)
    {
        var reply = new ResolveVarsReply { Info = info };
        var next = 0;
        foreach (var one in resolved)
        {
            var stack = new ResolvedVar { Var = shown[next], Hidden = { shown.Skip(next + 1).Take(one.Shadowed.Count) } };
            reply.Vars.Add(stack);
            next += 1 + one.Shadowed.Count;
        }

        return reply;
    }

    private static RpcException NotFound(VarTable vars, VarName name, ServerCallContext context)
    {
        const int maxListed = 5;
        var elsewhere = vars.All()
            .Where(item => item.Name.Key == name.Key && Visibility.For(context).Scope(item.Name.Scope))
            .Take(maxListed)
            .Select(item => item.Name.Scope)
            .ToList();
        return Errors.NotFound(
            elsewhere.Count == 0
                ? $"There is no variable {name.Key} in scope {name.Scope}; 'pryvd var list' shows the existing ones."
                : $"There is no variable {name.Key} in scope {name.Scope}, but there is one in "
                    + $"{string.Join(", ", elsewhere)}; add --scope {elsewhere[0]}."
        );
    }
}
