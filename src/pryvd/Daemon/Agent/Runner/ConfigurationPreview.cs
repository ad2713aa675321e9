using Grpc.Core;
using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Files;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Runner;

/// <summary>
/// Renders the configuration that an instance on this node would get if it started now, without changing anything.
/// </summary>
internal static class ConfigurationPreview
{
    /// <exception cref="RpcException">The instance is not on this node.</exception>
    public static async Task<RenderInstanceReply> RunAsync(
        AgentContext context,
        RenderInstanceRequest request,
        CancellationToken cancel
    )
    {
        var state = context.Session.Store.Read().State;
        if (
            !InstanceId.TryParseWithPart(request.Instance, out var instance)
            || state.Running.Assignments.Find(instance.Parent) is not { } parent
            || parent.Node != context.Self.Node
        )
        {
            throw Errors.NotFound($"{request.Instance} is not on node {context.Self.Name}; try again.");
        }

        var assignment = PartAssignments.For(parent).FirstOrDefault(part => part.Instance == instance)
            ?? throw Errors.Invalid(
                $"{instance.Parent} consists of services, each with its own environment and files; specify one of them: "
                    + $"{string.Join(", ", PartAssignments.For(parent).Select(part => part.Instance))}"
            );

        var loader = new ConfigurationLoader(
            assignment,
            new TemplateData(state, context.Self, null),
            request.Reveal ? context.Secrets : SecretCache.Masked
        );
        var (values, error) = await loader.ValuesAsync(cancel);
        var configuration = Configuration.None with { Values = values, Role = RoleInfo.From(state, assignment) };
        var reply = new RenderInstanceReply
        {
            Node = context.Self.Name,
            Problem = error,
            Environment = { StartRequestBuilder.EnvironmentOf(assignment, context.Self, context.Session.Epoch, configuration) },
        };
        foreach (var file in assignment.Spec.Files)
        {
            reply.Files.Add(await RenderAsync(loader, file, $"{context.Self.Paths.FilesOf(instance)}/{file.Path}", cancel));
        }

        reply.Revealed.Add(loader.Secrets.Where(_ => request.Reveal).Select(name => name.ToString()));
        return reply;
    }

    private static async Task<RenderedFile> RenderAsync(
        ConfigurationLoader loader,
        FileSpec file,
        string path,
        CancellationToken cancel
    )
    {
        var rendered = new RenderedFile { Path = path, Mode = file.ModeText };
        try
        {
            rendered.Content = await loader.RenderAsync(file, cancel);
        }
        catch (ConfigurationException failure)
        {
            rendered.Problem = failure.Message;
        }

        return rendered;
    }
}
