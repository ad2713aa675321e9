using Grpc.Core;
using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>Has containers removed with their own files as soon as they have stopped, so that their next start creates new ones.</summary>
internal static class ContainerDiscard
{
    public static Task RunAsync(Call call, Component project, IEnumerable<string> services) =>
        RunAsync(call, ProjectServices.ContainersOf(project, services).Select(item => item.Container.Id));

    /// <param name="target">A component, an instance, or a part such as shop/web or shop/0/web.</param>
    public static async Task RunAsync(Call call, string target)
    {
        var names = target.Split('/');
        var component = (await new ProjectServices(call, names[0]).FindAsync())?.Component ?? new Component();
        var containers = component.Instances.SelectMany(instance =>
            instance.PartStates.Select(part => part.Id).DefaultIfEmpty(instance.Id)
        );
        await RunAsync(
            call,
            names switch
            {
                [_] => containers,
                [_, var service] when !Model.Components.InstanceId.TryParse(target, out _) => ProjectServices
                    .ContainersOf(component, [service])
                    .Select(item => item.Container.Id),
                _ => containers.Where(id => $"{id}/".StartsWith($"{target}/", StringComparison.Ordinal)),
            }
        );
    }

    private static async Task RunAsync(Call call, IEnumerable<string> containers)
    {
        foreach (var container in containers)
        {
            // An order needs a command, but the node does not run this one.
            var order = new ProgramOrder
            {
                Instance = container,
                Command = { "false" },
                DiscardsContainer = true,
            };
            try
            {
                using var exec = new ExecClient(call) { Input = Stream.Null, Output = Stream.Null };
                await exec.RunAsync(order, hasTerminal: false);
            }
            catch (RpcException failure)
                when (!call.Stop.IsCancellationRequested && failure.StatusCode != StatusCode.PermissionDenied)
            {
                Report.Note(
                    call.Terminal,
                    $"{container} may keep its container: {Model.Sentence.WithPeriod(failure.Status.Detail)}"
                );
            }
        }
    }
}
