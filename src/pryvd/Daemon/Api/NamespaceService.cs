using Google.Protobuf;
using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Rpc;

namespace Pryvd.Api;

/// <summary>Lists, creates, changes and deletes namespaces.</summary>
internal sealed class NamespaceService(NodeHost host, Reads reads, Writes writes) : Namespaces.NamespacesBase
{
    /// <summary>Registers the write handlers that run on the leader.</summary>
    public void Register()
    {
        writes.Register<PutNamespaceRequest>(
            "/pryv.v1.Namespaces/PutNamespace",
            "namespace settings",
            request => request.RequestId,
            (request, envelope) => envelope.SetVars = new SetVars { Writes = { WriteOf(request) } }
        );
        writes.Register<DeleteNamespaceRequest>(
            "/pryv.v1.Namespaces/DeleteNamespace",
            "namespace delete",
            request => request.RequestId,
            (request, envelope) => envelope.DeleteNamespace = new DeleteNamespace { Name = request.Name, Purge = request.Purge }
        );
    }

    public override async Task<ListNamespacesReply> ListNamespaces(ListNamespacesRequest request, ServerCallContext context)
    {
        var (view, info) = await reads.GetViewAsync(request.Mode, context);
        var withData = view.State.Running.Versions.All.Select(version => NamespaceName.OfComponent(version.Component));
        var names = view.State.Settings.Namespaces.Keys.Prepend(NamespaceName.Default).Union(withData);
        return new ListNamespacesReply { Namespaces = { names.Select(name => ToProto(view.State, name)) }, Info = info };
    }

    public override async Task<WriteReply> PutNamespace(PutNamespaceRequest request, ServerCallContext context)
    {
        var (reply, before) = await SendAsync(request, request.Name, context);
        var old = ToProto(before, request.Name);
        var changesSpecs =
            (request.HasDomain && request.Domain != old.Domain) || (request.MemoryLimitMb > 0 && old.MemoryLimitMb == 0);
        if (changesSpecs && old.Components.Count > 0)
        {
            reply.Notes.Add("Existing projects keep their host names, ports and memory limits until they are applied again.");
        }

        if (old is { Deleted: true, DeletedComponents: [var first, ..] })
        {
            reply.Notes.Add(
                $"The namespace has its earlier data and variables again; '{Suggestion.Rollback.For(first)}' restores a project."
            );
        }

        if (request.ExpiresInMs > 0)
        {
            reply.Notes.Add(
                $"When the namespace expires, its projects are deleted. Their data is kept for {before.Settings.DeletedHours} more hours."
            );
        }

        if (old.Deleted && !request.Unconfined && before.Cluster?.Network is null)
        {
            reply.Notes.Add("The private network isolates namespaces. Run 'pryvd network enable' before you apply a file.");
        }

        return reply;
    }

    public override async Task<WriteReply> DeleteNamespace(DeleteNamespaceRequest request, ServerCallContext context)
    {
        var (reply, before) = await SendAsync(request, request.Name, context);
        if (!request.Purge && before.ComponentsIn(request.Name).FirstOrDefault() is { } first)
        {
            reply.Notes.Add(
                $"Its data is kept for {before.Settings.DeletedHours} hours. To restore a project, create the namespace again and "
                    + $"run '{Suggestion.Rollback.For(first.Name)}'."
            );
        }

        return reply;
    }

    /// <summary>The variables are deleted after the last component, and only if the namespace does not exist by then.</summary>
    private static bool IsBeingPurged(ClusterState state, string name) =>
        state.Running.Components.Values.Any(item =>
            item is { Deleting: true, DataRetention: Model.Components.DataRetention.Purged }
            && Model.Projects.Project.NameOf(state.Running, item.Name) == item.Name
            && NamespaceName.OfComponent(item.Name) == name
        );

    private static NamespaceInfo ToProto(ClusterState state, string name)
    {
        var space = state.Settings.Namespaces.GetValueOrDefault(name) ?? new NamespaceSetting(name);
        var components = state.ComponentsIn(name).Select(component => component.Name).ToList();
        return new NamespaceInfo
        {
            Name = name,
            Domain = space.Domain,
            MemoryLimitMb = space.MemoryMb,
            MemoryUsedMb = space.MemoryMb > 0 ? NamespaceMemory.UsedMb(state, name) : 0,
            ExpiresMs = space.ExpiresMs,
            Unconfined = space.IsUnconfined || name == NamespaceName.Default,
            Components = { components },
            DeletedComponents = { NamespaceCommands.WithData(state, name).Except(components) },
            Deleted = space.Version == 0 && name != NamespaceName.Default,
            Variables = { VarResolution.KeysOfNamespace(state.Vars, name) },
        };
    }

    private async Task<(WriteReply Reply, ClusterState Before)> SendAsync(
        IMessage request,
        string name,
        ServerCallContext context
    )
    {
        if (NamespaceName.Validate(name) is { } error)
        {
            throw Errors.Invalid(error);
        }

        var (view, _) = await reads.GetViewAsync(new ReadMode(), context);
        return (await writes.SendAsync<WriteReply>(request, $"namespace/{name}", context), view.State);
    }

    private VarWrite WriteOf(PutNamespaceRequest request)
    {
        var old = host.RequireStore().Read().State.Settings.Namespaces.GetValueOrDefault(request.Name)
            ?? new NamespaceSetting(request.Name);
        var expiresMs = request.ExpiresInMs > 0 ? host.RequireSession().Time.NowMs + request.ExpiresInMs : request.ExpiresInMs;
        var space = old with
        {
            Domain = request.HasDomain ? request.Domain : old.Domain,
            MemoryMb = request.HasMemoryLimitMb ? request.MemoryLimitMb : old.MemoryMb,
            ExpiresMs = request.HasExpiresInMs ? expiresMs : old.ExpiresMs,
            IsUnconfined = request.HasUnconfined ? request.Unconfined : old.IsUnconfined,
        };
        if (space.Validate() is { } error)
        {
            throw Errors.Invalid(error);
        }

        if (old.Version == 0 && !request.Create)
        {
            throw Errors.NotFound(NamespaceSetting.DescribeMissing(request.Name));
        }

        if (old.Version == 0 && IsBeingPurged(host.RequireStore().Read().State, request.Name))
        {
            throw Errors.Conflict(
                $"The namespace {request.Name} is still being purged. Create it when 'pryvd namespace list' no longer shows it."
            );
        }

        return new VarWrite
        {
            Scope = $"{space.Variable.Scope}",
            Key = space.Variable.Key,
            Json = ByteString.CopyFromUtf8(space.ToJson()),
            IfVersion = old.Version,
        };
    }
}
