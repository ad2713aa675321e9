using Pryv.V1;
using Pryvd.Agent.Core;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Files;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Model.Components;
using Pryvd.Model.Messages;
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

    /// <summary>Returns the assignment of an instance, or of one of its programs (parts).</summary>
    /// <exception cref="Grpc.Core.RpcException">The instance is not on this node.</exception>
    public static Assignment FindAssignment(AgentContext context, InstanceId instance) =>
        context.Session.Store.Read().State.Running.Assignments.Find(instance.Parent) is { } parent
        && parent.Node == context.Self.Node
        && PartAssignments.For(parent).FirstOrDefault(part => part.Instance == instance) is { } assignment
            ? assignment
            : throw Errors.Conflict($"{instance} is not on node {context.Self.Name} any more; try again.");

    /// <exception cref="Grpc.Core.RpcException">The instance has no container or folder yet.</exception>
    /// <exception cref="FileNotFoundException">The executable does not exist.</exception>
    /// <exception cref="DriverException">The driver does not respond.</exception>
    public static Task<CommandRequest> BuildAsync(
        AgentContext context,
        Assignment assignment,
        ProgramOrder request,
        CancellationToken cancel
    ) =>
        assignment.Spec.Image is null
            ? OnMachineAsync(context, assignment, request, cancel)
            : InContainerAsync(context, assignment, request, cancel);

    /// <summary>
    /// Builds a request to run the command in a container. The container engine supplies the environment variables, the working
    /// directory and the user.
    /// </summary>
    public static CommandRequest InContainer((InstanceId Instance, long Run) container, ProgramOrder request) =>
        CreateCommand(CommandOf(request), WithSessionVariables(new Dictionary<string, string>(), request), "/", request.User) with
        {
            Inside = container,
            Terminal = request.Terminal is { } size ? (size.Columns, size.Rows) : null,
        };

    /// <summary>
    /// Loads the instance's configuration for an exec session. Variables without a value are omitted instead of causing an error,
    /// because the operator may be using the session to debug the missing variable.
    /// </summary>
    public static async Task<Configuration> LoadConfigurationAsync(
        AgentContext context,
        Assignment assignment,
        CancellationToken cancel
    )
    {
        var state = context.Session.Store.Read().State;
        var loader = new ConfigurationLoader(assignment, new TemplateData(state, context.Self, null), context.Secrets);
        var (values, _) = await loader.ValuesAsync(cancel);
        return Configuration.None with
        {
            Values = values,
            Secrets = loader.OpenSecrets(),
            Role = RoleInfo.From(state, assignment),
        };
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
        var run = runs.OrderBy(run => run.Run)
            .FirstOrDefault(run =>
                run.Instance == assignment.Instance && run is { End: null, IsStarting: false, HasProcessExited: false }
            )
            ?? throw Errors.Conflict(
                $"{assignment.Instance} is not running, so there is no container in which to run the program. "
                    + $"'{Suggestion.Explain.For(assignment.Instance.Parent)}' shows why, and '{Suggestion.Logs.For(assignment)}' "
                    + $"shows its last output. After '{Suggestion.Stop.For(assignment.Instance.Component)}', 'pryvd exec' "
                    + "starts a new container with the project's image and data."
            );

        return InContainer((assignment.Instance, run.Run), request);
    }

    private static async Task<CommandRequest> OnMachineAsync(
        AgentContext context,
        Assignment assignment,
        ProgramOrder request,
        CancellationToken cancel
    )
    {
        var configuration = await LoadConfigurationAsync(context, assignment, cancel);
        var environment = StartRequestBuilder.EnvironmentOf(assignment, context.Self, context.Session.Epoch, configuration);
        var home = environment[InstanceVariables.Data];
        if (!Directory.Exists(home))
        {
            throw Errors.Conflict(
                $"{assignment.Instance} has no folder on node {context.Self.Name} yet; "
                    + $"'{Suggestion.Explain.For(assignment.Instance.Parent)}' shows what it is waiting for."
            );
        }

        var command = CommandOf(request).ToList();
        command[0] = ExecutablePath.Find(command[0], environment[InstanceVariables.Artifact], environment["PATH"]);
        return CreateCommand(
            command,
            WithSessionVariables(environment, request),
            home,
            request.User.Length > 0 ? request.User : assignment.Spec.UserAndGroup ?? ""
        ) with
        {
            Limits = assignment.Spec.Limits,
        };
    }

    private static IDictionary<string, string> WithSessionVariables(IDictionary<string, string> environment, ProgramOrder request)
    {
        if (request.Terminal is not null)
        {
            environment[TerminalType] = request.TerminalType;
        }

        foreach (var (name, value) in request.Environment)
        {
            environment[name] = value;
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

    /// <summary>
    /// Gives a program of a stopped instance the image, variables and folders that were applied last. The instance itself gets
    /// them only when it starts.
    /// </summary>
    public static Assignment WithLatestSettings(AgentContext context, Assignment stopped)
    {
        var component = context.Session.Store.Read().State.Running.Components[stopped.Instance.Component];
        var parent = stopped.Parent ?? stopped;
        if (parent.SpecVersion == component.Version || parent.Spec.KeepsData != component.Spec.KeepsData)
        {
            return stopped;
        }

        var spec = component.Spec with { Ports = [.. component.Spec.Ports.Where(port => parent.Ports.ContainsKey(port.Name))] };
        var latest = parent with
        {
            Spec = spec,
            SpecVersion = component.Version,
            RunVersion = component.RunVersion,
            Unchanged = Assignment.NoParts,
        };
        var program = PartAssignments
            .For(latest)
            .FirstOrDefault(part => part.Instance == stopped.Instance && part.Spec.Image is not null);

        // Only the files of the assigned version are rendered.
        return program is null ? stopped : program with { Spec = program.Spec with { Files = stopped.Spec.Files } };
    }
}
