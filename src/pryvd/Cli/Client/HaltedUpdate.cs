using Pryv.V1;

namespace Pryvd.Cli.Client;

/// <summary>Lets the user at a terminal choose a way out of a failed update that stays.</summary>
internal static class HaltedUpdate
{
    private const string Choices =
        "  d  Return the code and the data. The writes since the restore point are set aside.\n"
        + "  c  Start the old code on the present data, which it may misread.\n"
        + "  k  Keep the new version, and decide later.\n"
        + "Your choice? [d/c/K]";

    /// <summary>Reports the failure and asks, if the project's failed version stays.</summary>
    /// <returns>The error with which the command ends.</returns>
    public static async Task<CliException> AskAsync(Call call, string project, CliException failure)
    {
        if (await ProjectReport.ReadAsync(call, project, withParts: false) is not { Component.Update.Kept: true })
        {
            return failure;
        }

        Report.Failure(call.Terminal, failure);
        var history = await Versions.Read(call, project, new ReadMode());
        var proven = history.Versions.FirstOrDefault(item => item.Version == history.DataRollbackTo);
        switch ((await Question.AskForText(call, Choices)).ToLowerInvariant())
        {
            case "d" when proven is { RestorePointMs: > 0 }:
                await new DataRollbackFlow(call, project, proven).RunAsync(yes: false, detach: false, withoutMovedUsers: false);
                return CliException.Failed($"The update of {project} has failed, and its code and data were rolled back.");
            case "d":
                return CliException.Failed($"Nothing was changed, because {project} has no restore point.");
            case "c":
                var previous = new FormerVersion { Component = project, Version = history.RollbackTo };
                await new ApplyFlow(call, ComponentFiles.None, previous).Run(yes: true, isDetached: false, ifVersion: null);
                return CliException.Failed($"The update of {project} has failed, and its code was rolled back.");
            default:
                return CliException.Failed($"The update of {project} has failed, and its new version stays.");
        }
    }
}
