using Pryvd.Model.Jobs;

namespace Pryvd.Operations.Work;

/// <summary>Runs the command that the operator specified for a rolling update.</summary>
internal sealed class RollCommandWork(JobProcess processes)
{
    public WorkKind Kind =>
        new(JobWork.Run, async (request, cancel) =>
            JobProcess.DescribeOrThrow(await processes.RunAsync(request, Task.FromResult, cancel))
        )
        {
            After = processes.ForgetAsync,
        };
}
