using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Rpc;
using Actor = Pryvd.Model.Actor;

namespace Pryvd.Api;

/// <summary>Creates, lists and revokes credentials. The leader and the log see only their hashes.</summary>
internal sealed class GrantService(NodeHost host, LeaderCalls leader, Reads reads, Writes writes) : Grants.GrantsBase
{
    private const long DefaultLifetimeSeconds = 90 * 24 * 3_600;

    public void Register()
    {
        leader.Register<CreateGrantRequest, CreateGrantReply>("/pryv.v1.Grants/CreateGrant", CreateAsync);
        leader.Register<RevokeGrantRequest, WriteReply>("/pryv.v1.Grants/RevokeGrant", RevokeAsync);
    }

    public override async Task<CreateGrantReply> CreateGrant(CreateGrantRequest request, ServerCallContext context)
    {
        if (request.Name is "root" or "pryvd" || uint.TryParse(request.Name, out _))
        {
            throw Errors.Invalid($"In events, '{request.Name}' would look like an account of a node. Choose another name.");
        }

        if (request.Projects.Count > 0)
        {
            request.Namespace = request.Namespace.Length > 0 ? request.Namespace : NamespaceName.Default;
        }

        var generated = request.KeyHash.IsEmpty ? Credential.Generate() : null;
        if (generated is not null)
        {
            (request.KeyHash, request.ProofKey) = (generated.KeyHash(), generated.ProofKey);
        }

        var scope = request.Namespace.Length == 0 ? "the cluster" : $"namespace/{request.Namespace}";
        var projects = request.Projects.Count > 0 ? $" for {string.Join(", ", request.Projects)}" : "";
        var reply = await writes.SendAsync<CreateGrantReply>(
            request,
            $"access/{request.Name}: {request.Role}{projects} in {scope}",
            context
        );
        reply.Credential = generated?.Reveal() ?? "";
        return reply;
    }

    public override async Task<ListGrantsReply> ListGrants(ListGrantsRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var now = host.RequireSession().Time.NowMs;
        return new ListGrantsReply { Grants = { view.State.Grants.Values.Select(grant => ToProto(grant, now)) }, Info = info };
    }

    public override Task<WriteReply> RevokeGrant(RevokeGrantRequest request, ServerCallContext context) =>
        writes.SendAsync<WriteReply>(request, "access/" + request.Name, context);

    public static GrantInfo ToProto(Grant grant, long nowMs) =>
        new()
        {
            Name = grant.Name,
            Role = grant.RoleName,
            Namespace = grant.Namespace,
            Projects = { grant.Projects.Select(NamespaceName.Local) },
            ExpiresMs = grant.ExpiresMs,
            State = grant.StateAt(nowMs),
            CreatedBy = grant.CreatedBy,
        };

    private async Task<CreateGrantReply> CreateAsync(CreateGrantRequest request, Actor actor, CancellationToken cancel)
    {
        var envelope = RequestIds.Envelope(request.RequestId, actor, "access grant");
        envelope.CreateGrant = new CreateGrant
        {
            Name = request.Name,
            Role = request.Role,
            Namespace = request.Namespace,
            Projects = { request.Projects.Select(name => NamespaceName.Qualify(request.Namespace, name)).Distinct() },
            KeyHash = request.KeyHash,
            ProofKey = request.ProofKey,
            LifetimeSeconds = LifetimeOf(request),
            Replace = request.Replace,
            Issuer = actor.Grant?.Name ?? "",
        };
        await writes.CommitAsync(envelope, cancel);
        var state = host.RequireStore().Read().State;
        var stored = state.Grants.GetValueOrDefault(request.Name);
        return stored is not null && stored.KeyHash == request.KeyHash
            ? new CreateGrantReply { Grant = ToProto(stored, state.TimeMs), Notes = { Notes(state, stored) } }
            : throw Errors.Conflict("The request id has already been used. Send a new request with 'replace'.");
    }

    private static IEnumerable<string> Notes(ClusterState state, Grant grant)
    {
        var missing =
            from name in grant.Projects
            where Project.Find(state.Running, name)?.Name != name
            select $"There is no project {NamespaceName.Describe(name)} yet. 'pryvd ps' shows the existing ones.";
        var refused =
            from component in state.Running.Components.Values
            where grant is { IsRestricted: true, Role: >= AccessRole.Deploy }
            where component is { Deleting: false, Spec.Kind: MemberKind.Main }
            where
                !Hosting.FrontDoorFile.Components.Contains(component.Name) && grant.CoversComponent(state.Running, component.Name)
            let obstacle = DeployLimits.FindObstacle(grant, state, component.Name)
            where obstacle is not null
            select $"{grant.Name} can only view {NamespaceName.Describe(component.Name)}: {obstacle}.";
        return missing.Concat(refused);
    }

    /// <summary>After days without power, the cluster time stays in the past for an hour. The lifetime counts from today.</summary>
    private long LifetimeOf(CreateGrantRequest request)
    {
        var seconds = request.TtlSeconds == 0 ? DefaultLifetimeSeconds : request.TtlSeconds;
        var leap = host.RequireSession().Time.IgnoredLeap;
        return seconds is > 0 and < GrantCommands.MaxLifetimeSeconds && leap < Health.ClusterTime.MaxOutage
            ? Math.Min(seconds + (long)leap.TotalSeconds, GrantCommands.MaxLifetimeSeconds)
            : seconds;
    }

    private async Task<WriteReply> RevokeAsync(RevokeGrantRequest request, Actor actor, CancellationToken cancel)
    {
        var envelope = RequestIds.Envelope(request.RequestId, actor, "access revoke");
        envelope.RevokeGrant = new RevokeGrant { Name = request.Name, Issuer = actor.Grant?.Name ?? "" };
        return new WriteReply { Index = (await writes.CommitAsync(envelope, cancel)).Index };
    }
}
