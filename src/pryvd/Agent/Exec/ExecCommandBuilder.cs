using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>
/// Builds the command line for an operator's exec session in an instance. The command runs in the instance's container, or on the
/// host with the instance's user, folder, variables and limits.
/// </summary>
internal static class ExecCommandBuilder
{
    private const string TerminalType = "TERM";
    private static readonly string[] Shell = ["sh", "-c", "if command -v bash >/dev/null 2>&1; then exec bash; else exec sh; fi"];

    /// <exception cref="Grpc.Core.RpcException">The instance is not on this node, or has no container or folder yet.</exception>
    /// <exception cref="FileNotFoundException">The executable does not exist.</exception>
    /// <exception cref="DriverException">The driver does not respond.</exception>
    public static async Task<CommandRequest> BuildAsync(
        AgentContext context,
        InstanceId instance,
        ProgramOrder request,
        CancellationToken cancel
    )
    {
        var state = context.Session.Store.Read().State;
        if (
            state.Running.Assignments.Find(instance.Parent) is not { } parent
            || parent.Node != context.Self.Node
            || PartAssignments.For(parent).FirstOrDefault(part => part.Instance == instance) is not { } assignment
        )
        {
            throw Errors.Conflict($"{instance} is not on node {context.Self.Name} any more; try again.");
        }

        return assignment.Spec.Image is null
            ? await OnMachineAsync(context, assignment, request, cancel)
            : await InContainerAsync(context, assignment, request, cancel);
    }

    private static IReadOnlyList<string> CommandOf(ProgramOrder request) => request.Command.Count == 0 ? Shell : request.Command;

    private static async Task<CommandRequest> InContainerAsync(
        AgentContext context,
        Assignment assignment,
        ProgramOrder request,
        CancellationToken cancel
    )
    {
        var runs = await context.Driver.ListAsync(cancel);
        var run = runs.LastOrDefault(run =>
            run.Instance == assignment.Instance && run is { End: null, IsStarting: false, HasProcessExited: false }
        )
            ?? throw Errors.Conflict(
                $"{assignment.Instance} is not running, so it has no container to run a program in. 'pryvd component explain {assignment.Instance.Parent}' says why, and 'pryvd logs {assignment.Instance}' shows its last output."
            );

        // The engine supplies the container's variables, working directory and user.
        var environment = new Dictionary<string, string>();
        return CreateCommand(CommandOf(request), WithTerminalType(environment, request), "/", request.User) with
        {
            Inside = (assignment.Instance, run.Run),
            Terminal = request.Terminal is { } size ? (size.Columns, size.Rows) : null,
        };
    }

    private static async Task<CommandRequest> OnMachineAsync(
        AgentContext context,
        Assignment assignment,
        ProgramOrder request,
        CancellationToken cancel
    )
    {
        var state = context.Session.Store.Read().State;
        var loader = new ConfigurationLoader(assignment, new TemplateData(state, context.Self, null), context.Secrets);

        // Variables without a value are omitted instead of causing an error, because the operator may be debugging the missing
        // variable.
        var (values, _) = await loader.ValuesAsync(cancel);
        var configuration = Configuration.None with
        {
            Values = values,
            Secrets = loader.OpenSecrets(),
            Role = RoleInfo.From(state, assignment),
        };
        var environment = StartRequestBuilder.EnvironmentOf(assignment, context.Self, context.Session.Epoch, configuration);
        var home = environment[InstanceVariables.Data];
        if (!Directory.Exists(home))
        {
            throw Errors.Conflict(
                $"{assignment.Instance} has no folder on node {context.Self.Name} yet; 'pryvd component explain {assignment.Instance.Parent}' says what it waits for."
            );
        }

        var command = CommandOf(request).ToList();
        command[0] = ExecutablePath.Find(command[0], environment[InstanceVariables.Artifact], environment["PATH"]);
        return CreateCommand(
            command,
            WithTerminalType(environment, request),
            home,
            request.User.Length > 0 ? request.User : assignment.Spec.UserAndGroup ?? ""
        ) with
        {
            Limits = assignment.Spec.Limits,
        };
    }

    private static IDictionary<string, string> WithTerminalType(IDictionary<string, string> environment, ProgramOrder request)
    {
        if (request.Terminal is not null)
        {
            environment[TerminalType] = request.TerminalType;
        }

        return environment;
    }

    private static CommandRequest CreateCommand(
        IReadOnlyList<string> command,
        IDictionary<string, string> environment,
        string folder,
        string user
    ) =>
        new(
            command,
            environment.AsReadOnly(),
            folder,
            user.Length > 0 ? user : null,
            int.MaxValue,
            NullDevice.Path,
            NullDevice.Path
        );
}
