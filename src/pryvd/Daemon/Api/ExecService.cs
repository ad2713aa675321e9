using Grpc.Core;
using Pryv.Internal.V1;
using Pryv.V1;
using Pryvd.Agent.Artifacts;
using Pryvd.Commands;
using Pryvd.Membership;
using Pryvd.Model;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
using Pryvd.Model.Namespaces;
using Pryvd.Model.Projects;
using Pryvd.Operations;
using Pryvd.Operations.Work;
using Pryvd.Rpc;
using Pryvd.Sessions;
using Node = Pryvd.Model.Node;

namespace Pryvd.Api;

/// <summary>
/// Runs an operator's command inside an instance. Any node accepts the request. The instance's node runs the process, and this
/// node relays its input and output.
/// </summary>
internal sealed class ExecService(NodeHost host, AuditLog audit, ArtifactService images, CommandMasker masker)
    : Programs.ProgramsBase
{
    private const int MaxArguments = 1_000;

    public override async Task RunProgram(
        IAsyncStreamReader<ProgramInput> requestStream,
        IServerStreamWriter<ProgramOutput> responseStream,
        ServerCallContext context
    )
    {
        if (
            !await requestStream.MoveNext(context.CancellationToken)
            || requestStream.Current.Order is not { Command.Count: < MaxArguments } request
        )
        {
            throw Errors.Invalid($"The first message must be the command to run, with at most {MaxArguments} arguments.");
        }

        if (request.Files is not null && (request.NewContainer is not null || request.Environment.Count > 0))
        {
            throw Errors.Invalid("'files' cannot be combined with 'environment' or 'new_container'.");
        }

        var session = host.RequireSession();
        InstanceNode.RequireOperator(session);
        var state = session.Store.Read().State;

        var (instance, node) = request switch
        {
            { Data: not null } => FindProject(state, request.Instance),
            { NewContainer: not null } => PrepareContainer(state, request, context),
            _ => Find(state, request.Instance),
        };
        var command = await masker.MaskAsync($"{instance}", CommandOf(request));
        var caller = Caller.Identify(context, session.NodeName);
        AuditLog.SetSubject(context, $"instance/{instance} on {node.Name}: {command}");
        audit.ExecStarted(context, $"{instance}", node.Name, command);
        request.Instance = $"{instance}";
        await (
            node.Id.Value == session.NodeId
                ? host.Workloads.ExecAsync(request, requestStream, responseStream, context.CancellationToken)
                : RunRemoteAsync(
                    session,
                    node,
                    (request, AuditLog.NameOf(caller)),
                    requestStream,
                    responseStream,
                    context.CancellationToken
                )
        );
    }

    /// <summary>Formats the command for the audit log.</summary>
    public static string CommandOf(ProgramOrder request) =>
        request switch
        {
            { HasStopGraceMs: true } => $"a time to stop of {request.StopGraceMs} ms",
            { DiscardsContainer: true } => "the removal of its container",
            { Data: { } data } => $"data {data.Action} {string.Join(' ', data.Folders)}",
            { Files: { } files } =>
                $"cp ({files.Action} {Path.Join(files.Folder, files.Name)}), or else {string.Join(' ', request.Command)}",
            { NewContainer: { } container } =>
                $"in a new container: {string.Join(' ', request.Command.Prepend(container.Entrypoint)).Trim()}",
            { Command.Count: 0 } => "a shell",
            _ => string.Join(' ', request.Command),
        };

    public static (InstanceId Instance, Node Node) Find(ClusterState state, string name)
    {
        var target = ProcessSelection.Resolve(state.Running, name);
        var instance = target.Found ?? throw (target.IsUnknown ? Errors.NotFound(target.Error) : Errors.Invalid(target.Error));
        var assignment = state.Running.Assignments.Find(instance.Parent)!;
        return state.Nodes.Find(assignment.Node) is { IsRemoved: false } node
            ? (instance, node)
            : throw Errors.Conflict(
                $"{instance} is not running on any node: its node was removed from the cluster, and no other node is assigned yet."
            );
    }

    /// <summary>A program outside a container could run a pushed file with the rights of its owner, so no part may be one.</summary>
    private static (InstanceId Instance, Node Node) FindProject(ClusterState state, string name) =>
        state.Running.Assignments.ServingOf(new InstanceId(name, 0)) is { Spec.Parts: [_, ..] parts } project
        && parts.All(part => part.Image is not null)
        && state.Nodes.Find(project.Node) is { IsRemoved: false } node
            ? (project.Instance, node)
            : throw Errors.Conflict($"'{Clip.To(name, Names.MaxName)}' is no project of containers that is deployed on a node.");

    /// <summary>
    /// Replaces the file in the request with the spec of the service, which passes the same checks as a deploy.
    /// </summary>
    private (InstanceId Instance, Node Node) PrepareContainer(ClusterState state, ProgramOrder request, ServerCallContext context)
    {
        if (request.Instance.Split('/') is not [var project, var name] || request.NewContainer.File is not { } file)
        {
            throw Errors.Invalid("A new container needs the file of its project, and a name such as shop/web.");
        }

        var spec = SpecCompiler
            .Compile(state, [file], previous: null, NamespaceName.OfComponent(project))
            .FirstOrDefault(item => item.Name == project)
            ?? throw Errors.Invalid("The file does not define the project of the new container.");
        DeployLimits.Require(Caller.GrantOf(context), state, [spec]);
        images.RequireTrustedImages([spec], context);
        if (ComponentCommands.FindObstacle(state, spec) is { } obstacle)
        {
            throw Errors.Conflict(obstacle);
        }

        if (spec.HasDatabase(name))
        {
            throw Errors.Conflict(
                $"{name} has replicas or an archive, so only its server may open its data; use 'pryvd exec {project}/{name}'."
            );
        }

        var service = spec.Parts.FirstOrDefault(part => part.Name == name && part.Image is not null)
            ?? throw Errors.NotFound($"{project} has no container '{Clip.To(name, Names.MaxName)}'.");
        if (
            state.Running.Assignments.ServingOf(new InstanceId(project, 0)) is not { Wanted: true, Spec.Parts.Count: > 0 } parent
            || state.Nodes.Find(parent.Node) is not { IsRemoved: false } node
        )
        {
            throw Errors.Conflict($"{project} is not running on any node; '{Suggestion.Explain.For(project)}' shows why.");
        }

        if (spec.KeepsData && !parent.Spec.KeepsData)
        {
            throw Errors.Conflict(
                $"{project} has no data folder yet, so the files that {name} writes would be lost; "
                    + $"run 'pryvd compose create {name}' first."
            );
        }

        request.NewContainer.File = null;
        request.NewContainer.SpecJson = SpecJson.Write(
            new ComponentSpec
            {
                Name = project,
                Count = 1,
                Command = [],
                Parts = [service],
            }
        );
        return (parent.Instance with { Part = name }, node);
    }

    private static async Task RunRemoteAsync(
        ClusterSession session,
        Node node,
        (ProgramOrder Order, string Caller) exec,
        IAsyncStreamReader<ProgramInput> from,
        IServerStreamWriter<ProgramOutput> to,
        CancellationToken cancel
    )
    {
        var request = exec.Order;
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var call = session.Channels.Streams(node.Id.Value, node.Address).Join(cancellationToken: lifetime.Token);
        var sending = Task.CompletedTask;
        try
        {
            await call.RequestStream.WriteAsync(
                new StreamPiece
                {
                    Opening = new StreamOpening { What = ExecChunks.Name, Caller = exec.Caller },
                    Input = new ProgramInput { Order = request },
                },
                lifetime.Token
            );
            sending = SendAsync(from, call.RequestStream, lifetime);
            while (await call.ResponseStream.MoveNext(lifetime.Token))
            {
                var output = ExecChunks.OutputOf(call.ResponseStream.Current);
                await to.WriteAsync(output, lifetime.Token);
                if (output.End is not null)
                {
                    return;
                }
            }
        }
        catch (RpcException failure) when (failure.StatusCode == StatusCode.Unimplemented)
        {
            throw Errors.Conflict(
                $"Node {node.Name}, which hosts {request.Instance}, runs an older version that cannot run commands in "
                    + "instances. Upgrade that node first."
            );
        }
        catch (Exception failure)
            when (failure is IOException or RpcException { StatusCode: StatusCode.Unavailable } && !cancel.IsCancellationRequested
            )
        {
            throw new RpcException(
                new Status(
                    StatusCode.Unavailable,
                    $"No connection to node {node.Name}, which hosts {request.Instance}: "
                        + $"{(failure as RpcException)?.Status.Detail ?? failure.Message}. If the command was already "
                        + "running, it is terminated."
                )
            );
        }
        finally
        {
            await lifetime.CancelAsync();
            await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Forwards the user's input. Cancels the remote stream if the user disconnects.</summary>
    private static async Task SendAsync(
        IAsyncStreamReader<ProgramInput> from,
        IClientStreamWriter<StreamPiece> to,
        CancellationTokenSource lifetime
    )
    {
        try
        {
            while (await from.MoveNext(lifetime.Token))
            {
                foreach (var chunk in ExecChunks.Split(from.Current))
                {
                    await to.WriteAsync(chunk, lifetime.Token);
                }
            }

            await to.CompleteAsync();
        }
        catch
        {
            await lifetime.CancelAsync();
            throw;
        }
    }
}
