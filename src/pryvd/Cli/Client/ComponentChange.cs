using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>
/// Shared code of the stop, start and restart commands. Sends one request and tells the user what will happen next.
/// </summary>
internal static class ComponentChange
{
    /// <param name="outcome">Text that tells the user what happens to the component or instance.</param>
    /// <param name="next">Advice for the user, or null to explain how to follow the change.</param>
    /// <param name="force">Whether other instances may be down. Null for a change that does not ask.</param>
    public static async Task Run(Call call, string target, string change, string outcome, string? next = null, bool? force = null)
    {
        var reply = await Send(call, target, change, force);
        call.Output.Print(
            JsonViews.Write(reply),
            Visible.Sanitize(
                $"{call.NameOf(target)} {outcome}; {next ?? $"'{Suggestion.Show.For(target.Split('/')[0])}' shows the progress"}."
            )
        );
    }

    public static Task<WriteReply> Send(Call call, string target, string change, bool? force = null) =>
        call.Write(
            (id, options) =>
                call.Daemon.Components.ChangeComponentAsync(
                    new ChangeComponentRequest
                    {
                        RequestId = id,
                        Target = target,
                        Change = change,
                        Force = force == true,
                        WithinBudget = force == false,
                    },
                    options
                )
        );

    public static Option<bool> Force() =>
        new("--force") { Description = "Continue although other copies of the service do not serve" };

    /// <summary>Reads the component, including all writes that completed before this call.</summary>
    public static async Task<Component> Get(Call call, string name) =>
        (
            await call.Read(options => call.Daemon.Components.GetComponentAsync(new GetComponentRequest { Name = name }, options))
        ).Component;

    /// <summary>
    /// Announces a change that affects a whole component. An interactive user must confirm it; scripts are not prompted.
    /// </summary>
    public static async Task Announce(Call call, bool yes, string what)
    {
        if (call.Output.IsJson)
        {
            return;
        }

        if (!yes && call.Terminal is { CanPrompt: true, OutIsTerminal: true })
        {
            await Question.Confirm(call, yes, what);
            return;
        }

        Report.Note(call.Terminal, what);
    }
}
