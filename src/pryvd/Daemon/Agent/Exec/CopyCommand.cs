using Pryv.V1;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Networking;
using Pryvd.Agent.Runner;
using Pryvd.Guard.Native;
using Pryvd.Hosting;
using Pryvd.Model.Components;
using Pryvd.Rpc;

namespace Pryvd.Agent.Exec;

/// <summary>Lets a <see cref="CopyProcess"/> do a step of <c>pryvd cp</c>, so that the image needs no programs.</summary>
internal static class CopyCommand
{
    /// <returns>The given command if the request is no such step, or the node cannot reach the files.</returns>
    public static async Task<CommandRequest> ReplaceAsync(
        AgentContext context,
        Assignment program,
        ProgramOrder request,
        CommandRequest command,
        CancellationToken cancel
    )
    {
        if (request.Files is not { } files)
        {
            return command;
        }

        var own = command with
        {
            Inside = null,
            Terminal = null,
            Limits = ResourceLimits.None,
            Environment = new Dictionary<string, string>(OwnProgram.Variables, StringComparer.Ordinal)
            {
                ["DOTNET_EnableDiagnostics"] = "0",
            },
        };
        string[] start = [.. OwnProgram.Command, CopyProcess.Verb, files.Action, files.Name];
        if (command.Inside is not { } inside)
        {
            // The command of a clone must keep its environment, which puts it into the clone's sandbox.
            return CloneIsolation.AppliesTo(command.Environment) ? command : own with { Command = [.. start, files.Folder] };
        }

        var pid = (await context.Driver.ListAsync(cancel)).FirstOrDefault(run => (run.Instance, run.Run) == inside)?.Pid ?? 0;
        var isStopped = ShellContainer.Is(inside.Instance) || program.IsOneOff;
        if (
            ProcessTable.Find(pid) is not { } process
            || !ContainerSettings.UseNodeKernel(program.Spec.Container)
            || !ContainerFiles.AreReachable(pid)
        )
        {
            return command;
        }

        var container = await Task.Run(() => RunningContainers.Find(context.Images.Engine, inside.Instance, pid), cancel)
            .WaitAsync(cancel)
            ?? throw Errors.Conflict($"The container of {program.Instance} has just stopped; try again.");
        var folder = Path.Combine("/", container.WorkingFolder, files.Folder);
        return own with
        {
            Command = [.. start, folder, $"{pid}", $"{process.StartTicks}", $"{isStopped}", container.User, request.User],
            User = null,
        };
    }
}
