using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs the command that the operator specified for a rolling update.</summary>
internal sealed class PeoplesCommand(JobProcess processes)
{
    public WorkKind Kind => new(JobWork.Run, async (ask, cancel) => JobProcess.Told(await processes.RunAsync(ask, Task.FromResult, cancel))) { After = processes.ForgetAsync };
}
