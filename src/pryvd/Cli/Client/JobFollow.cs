using System.Text.Json.Nodes;
using Grpc.Core;
using Pryv.V1;
using Pryvd.Cli.Formatting;

namespace Pryvd.Cli.Client;

/// <summary>Shows a job's progress and command output until the job ends or needs an operator.</summary>
/// <param name="isQuiet">Suppresses all output.</param>
internal sealed class JobFollow(Call call, long id, bool isQuiet = false)
{
    private readonly WatchJobRequest _next = new() { Id = id };
    private string _lastStatus = "";
    private Job? _job;

    /// <summary>
    /// The job step at which the CLI stops showing the job's progress. The rest of the job continues in the background.
    /// </summary>
    public string? Until { get; init; }

    /// <returns>The job when it has ended, halted or reached <see cref="Until"/>.</returns>
    public async Task<Job> Run()
    {
        for (var attempt = 0; ; attempt++)
        {
            try
            {
                using var stream = call.Daemon.Jobs.WatchJob(_next, call.StreamOptions(isQuiet ? null : call.ExplicitTimeout));
                while (await stream.ResponseStream.MoveNext(call.Stop))
                {
                    attempt = 0;
                    Handle(stream.ResponseStream.Current);
                    if (_job is { State: "halted" } || (_job is not null && _job.Step == Until))
                    {
                        return _job;
                    }
                }

                if (_job is not null && !JobFormatter.IsOpen(_job))
                {
                    return _job;
                }
            }
            catch (RpcException e) when (e.StatusCode == StatusCode.DeadlineExceeded && _job is not null)
            {
                throw CliException.Failed(
                    $"Job {id} is still running: {JobFormatter.Status(_job)}",
                    $"the job continues; 'pryvd job watch {id}' follows it"
                );
            }
            catch (RpcException e) when (RetryRule.IsTransient(e, wasReached: _job is not null, call.Stop))
            {
                // The daemon is restarting; the job is not affected.
            }

            await Task.Delay(RetryBackoff.Delay(attempt, Random.Shared.NextDouble()), call.Terminal.Clock, call.Stop);
        }
    }

    /// <summary>Follows the job to its end and returns an exit code that reflects the outcome.</summary>
    public async Task<int> RunToEnd()
    {
        var job = await RunOrLeave();
        return job.State switch
        {
            "done" => ExitCode.Done,
            "running" when job.Step == Until => ExitCode.Done,
            "halted" => throw CliException.Failed(
                $"Job {job.Id} has halted: {job.Message}",
                $"'pryvd job approve {job.Id}' retries the step, 'pryvd job cancel {job.Id}' rolls back as far as possible"
            ),
            "failed" => throw CliException.Failed($"Job {job.Id} failed: {job.Message}"),
            _ => throw CliException.Failed($"Job {job.Id} is {job.State}: {job.Message}"),
        };
    }

    /// <summary>Follows the job. On Ctrl-C, tells the user that the job continues in the background.</summary>
    private async Task<Job> RunOrLeave()
    {
        try
        {
            return await Run();
        }
        catch (Exception) when (call.Stop.IsCancellationRequested)
        {
            Report.Note(
                call.Terminal,
                $"job {id} continues; 'pryvd job watch {id}' follows it, 'pryvd job cancel {id}' cancels it."
            );
            throw;
        }
    }

    /// <summary>Prints the job output that is stored on one node.</summary>
    public async Task Output(string node)
    {
        using var stream = call.Daemon.Jobs.WatchJob(
            new WatchJobRequest { Id = id, OnlyNode = node },
            call.StreamOptions(call.Timeout)
        );
        while (await stream.ResponseStream.MoveNext(call.Stop))
        {
            Handle(stream.ResponseStream.Current);
        }
    }

    private void Handle(JobNews news)
    {
        if (news.Output is { } output)
        {
            (_next.AfterNode, _next.After) = (
                output.Node,
                output.Lines.Position.Length > 0 ? output.Lines.Position : _next.After
            );
            Print(output);
        }

        if (news.Job is { } job)
        {
            _job = job;
            var text = JobFormatter.Status(job);
            if (text != _lastStatus && !isQuiet && (job.Message.Length > 0 || job.State != "running"))
            {
                _lastStatus = text;
                call.Output.Item(
                    new JsonObject { ["job"] = JobFormatter.ToJson(job) },
                    $"{call.Output.Time(job.ChangedMs)}  job {job.Id}  {text}{Approval(job)}"
                );
            }
        }
    }

    /// <summary>
    /// Prints a job's output, but omits the lines that mark a process restart. These lines would otherwise appear between the
    /// job's successive commands.
    /// </summary>
    private void Print(JobOutput output)
    {
        foreach (var line in isQuiet ? [] : output.Lines.Lines.Where(line => !LastOutput.IsStart(line)))
        {
            var json = new JsonObject
            {
                ["time"] = Times.Rfc3339(line.TimeMs),
                ["stream"] = line.Stream,
                ["text"] = line.Text.ToStringUtf8(),
                ["node"] = output.Node,
            };
            call.Output.Line(() => json, $"{output.Node}  ", line.Text.Span);
        }
    }

    private static string Approval(Job job) => job.State == "waiting" ? $"; 'pryvd job approve {job.Id}' resumes it" : "";
}
