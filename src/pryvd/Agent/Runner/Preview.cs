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
internal static class Preview
{
    /// <exception cref="RpcException">The instance is not on this node.</exception>
    public static async Task<RenderInstanceReply> RunAsync(AgentParts parts, RenderInstanceRequest request, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        if (!InstanceId.TryParseWithPart(request.Instance, out var instance) || state.Running.Assignments.Find(instance.Whole) is not { } whole || whole.Node != parts.Self.Node)
        {
            throw Errors.NotFound($"{request.Instance} is not on node {parts.Self.Name}; try again.");
        }

        var order = PartOrders.Of(whole).FirstOrDefault(part => part.Instance == instance)
            ?? throw Errors.Invalid($"{instance.Whole} has these parts, each with an environment and files of its own; name one: {string.Join(", ", PartOrders.Of(whole).Select(part => part.Instance))}");

        var reading = new Reading(order, new ClusterFacts(state, parts.Self, null), request.Reveal ? parts.Secrets : OpenedSecrets.Masked);
        var (values, problem) = await reading.ValuesAsync(cancel);
        var configuration = Configuration.None with { Values = values, Role = RoleFacts.Of(state, order) };
        var reply = new RenderInstanceReply { Node = parts.Self.Name, Problem = problem, Environment = { StartOrders.EnvironmentOf(order, parts.Self, parts.Session.Epoch, configuration) } };
        foreach (var file in order.Spec.Files)
        {
            reply.Files.Add(await RenderAsync(reading, file, $"{parts.Self.Paths.FilesOf(instance)}/{file.Path}", cancel));
        }

        reply.Revealed.Add(reading.Secrets.Where(_ => request.Reveal).Select(name => name.ToString()));
        return reply;
    }

    private static async Task<RenderedFile> RenderAsync(Reading reading, FileSpec file, string path, CancellationToken cancel)
    {
        var rendered = new RenderedFile { Path = path, Mode = file.ModeText };
        try
        {
            rendered.Content = await reading.RenderAsync(file, cancel);
        }
        catch (ConfigurationException failure)
        {
            rendered.Problem = failure.Message;
        }

        return rendered;
    }
}
