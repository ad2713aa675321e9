using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Programs;

/// <summary>
/// Builds the command for a program that an operator runs in an instance on this node: in its container, or on the host with the
/// instance's user, folder, variables and limits.
/// </summary>
internal static class ProgramOrders
{
    private const string TerminalType = "TERM";
    private static readonly string[] Shell = ["sh", "-c", "if command -v bash >/dev/null 2>&1; then exec bash; else exec sh; fi"];

    /// <exception cref="Grpc.Core.RpcException">The instance is not on this node, or has no container or folder yet.</exception>
    /// <exception cref="FileNotFoundException">The executable does not exist.</exception>
    /// <exception cref="DriverException">The driver does not respond.</exception>
    public static async Task<CommandOrder> OfAsync(AgentParts parts, InstanceId instance, ProgramOrder asked, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        if (state.Running.Assignments.Find(instance.Whole) is not { } whole || whole.Node != parts.Self.Node || PartOrders.Of(whole).FirstOrDefault(part => part.Instance == instance) is not { } order)
        {
            throw Errors.Conflict($"{instance} is not on node {parts.Self.Name} any more; try again.");
        }

        return order.Spec.Image is null ? await OnMachineAsync(parts, order, asked, cancel) : await InContainerAsync(parts, order, asked, cancel);
    }

    private static IReadOnlyList<string> CommandOf(ProgramOrder asked) => asked.Command.Count == 0 ? Shell : asked.Command;

    private static async Task<CommandOrder> InContainerAsync(AgentParts parts, Assignment order, ProgramOrder asked, CancellationToken cancel)
    {
        var runs = await parts.Driver.ListAsync(cancel);
        var run = runs.LastOrDefault(run => run.Instance == order.Instance && run is { End: null, IsStarting: false, ProgramEnded: false })
            ?? throw Errors.Conflict($"{order.Instance} is not running, so it has no container to run a program in. 'pryvd component explain {order.Instance.Whole}' says why, and 'pryvd logs {order.Instance}' shows its last output.");

        // The engine supplies the container's variables, working directory and user.
        var environment = new Dictionary<string, string>();
        return OrderOf(CommandOf(asked), Typed(environment, asked), "/", asked.User) with
        {
            Inside = (order.Instance, run.Run),
            Terminal = asked.Terminal is { } size ? (size.Columns, size.Rows) : null,
        };
    }

    private static async Task<CommandOrder> OnMachineAsync(AgentParts parts, Assignment order, ProgramOrder asked, CancellationToken cancel)
    {
        var state = parts.Session.Store.Read().State;
        var reading = new Reading(order, new ClusterFacts(state, parts.Self, null), parts.Secrets);

        // Variables without a value are omitted, because the operator may be here to investigate exactly that.
        var (values, _) = await reading.ValuesAsync(cancel);
        var configuration = Configuration.None with { Values = values, Secrets = reading.OpenSecrets(), Role = RoleFacts.Of(state, order) };
        var environment = StartOrders.EnvironmentOf(order, parts.Self, parts.Session.Epoch, configuration);
        var home = environment[InstanceVariables.Data];
        if (!Directory.Exists(home))
        {
            throw Errors.Conflict($"{order.Instance} has no folder on node {parts.Self.Name} yet; 'pryvd component explain {order.Instance.Whole}' says what it waits for.");
        }

        var command = CommandOf(asked).ToList();
        command[0] = ProgramPath.Find(command[0], environment[InstanceVariables.Artifact], environment["PATH"]);
        return OrderOf(command, Typed(environment, asked), home, asked.User.Length > 0 ? asked.User : order.Spec.UserAndGroup ?? "") with { Limits = order.Spec.Limits };
    }

    private static IDictionary<string, string> Typed(IDictionary<string, string> environment, ProgramOrder asked)
    {
        if (asked.Terminal is not null)
        {
            environment[TerminalType] = asked.TerminalType;
        }

        return environment;
    }

    private static CommandOrder OrderOf(IReadOnlyList<string> command, IDictionary<string, string> environment, string folder, string user) =>
        new(command, environment.AsReadOnly(), folder, user.Length > 0 ? user : null, int.MaxValue, NullDevice.Path, NullDevice.Path);
}
