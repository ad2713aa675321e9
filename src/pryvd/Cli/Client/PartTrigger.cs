using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Hosting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Runs a scheduled service now, and waits for the result.</summary>
/// <param name="name">Such as shop/cron or shop/0/cron.</param>
internal sealed class PartTrigger(Call call, string name)
{
    private string Component => name.Split('/')[0];

    private string Id => name.Split('/') is [_, var service] ? $"{Component}/0/{service}" : name;

    /// <exception cref="CliException">The run failed, or did not end in time.</exception>
    public async Task RunAsync(bool isDetached)
    {
        var before = (await ReadAsync())?.Runs.FirstOrDefault();
        var reply = await ComponentChange.Send(call, name, "trigger");
        if (isDetached)
        {
            call.Output.Print(
                JsonViews.Write(reply),
                $"{name} was triggered; '{Suggestion.Show.For(Component)}' shows the result."
            );
            return;
        }

        var part = await WaitAsync(before);
        var output = $"'{Suggestion.Logs.For(name)}' shows its output";
        if (part.Runs[0].Failure is { Length: > 0 } failure)
        {
            throw CliException.Failed($"{name} failed: {failure}.", output);
        }

        call.Output.Print(new JsonObject { ["part"] = ComponentJson.Part(part) }, $"{name} is done; {output}.");
    }

    private async Task<Part> WaitAsync(PastRun? before)
    {
        var timeout = call.Timeout ?? TimeSpan.FromDays(7);
        var (deadline, part) = (Deadline.In(timeout), (Part?)null);
        await new ComponentFollow(call, Component).Until(async now =>
        {
            part = now.GetValueOrDefault(Component) is { Stopped: false } ? await ReadAsync() : null;
            if (part is null)
            {
                throw new CliException(ExitCode.Conflict, $"{name} was stopped or removed before its run had ended.");
            }

            var hasEnded = part.Runs.Count > 0 && !part.Runs[0].Equals(before);
            return !hasEnded && deadline.IsExpired ? throw TimedOut(timeout) : hasEnded;
        });
        return part!;
    }

    private CliException TimedOut(TimeSpan timeout) =>
        CliException.Failed(
            $"{name} is still running after {DurationText.Format(timeout)}.",
            "the run continues; use --timeout to wait longer"
        );

    private async Task<Part?> ReadAsync()
    {
        var request = new GetComponentRequest { Name = Component, Parts = true };
        var reply = await call.Read(options => call.Daemon.Components.GetComponentAsync(request, options));
        return reply.Component.Instances.SelectMany(instance => instance.PartStates).FirstOrDefault(part => part.Id == Id);
    }
}
