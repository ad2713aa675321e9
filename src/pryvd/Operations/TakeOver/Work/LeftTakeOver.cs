using System.ComponentModel;
using Microsoft.Extensions.Logging;
using Pryvd.Agent.Drivers;
using Pryvd.Agent.Runner;

namespace Pryvd.Operations.Work;

/// <summary>
/// Finishes a take-over whose process has died. Like the take-over itself, this runs in a separate process, which any later
/// daemon can start again.
/// </summary>
internal sealed class LeftTakeOver(AgentParts parts)
{
    /// <summary>The hidden command that does the recovery.</summary>
    public const string Verb = "take-over-end";

    private static readonly TimeSpan Longest = TimeSpan.FromDays(1);

    private readonly TakeOverFolder _folder = new(parts.Self.Paths.Data);
    private Task _ending = Task.CompletedTask;

    public void Look(CancellationToken cancel)
    {
        if (_ending.IsCompleted)
        {
            _ending = Task.Run(() => EndAsync(cancel), cancel);
        }
    }

    private async Task EndAsync(CancellationToken cancel)
    {
        try
        {
            if (!_folder.IsLeft())
            {
                return;
            }

            parts.Session.Parts.Logger.LogWarning("A take-over of a compose project was interrupted and is now being completed or rolled back; the steps are in {Log}", _folder.Log);
            var environment = new Dictionary<string, string> { ["PATH"] = Rsync.SearchPath, ["HOME"] = "/root", ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "" };
            string[] command = [.. GuardLauncher.OwnProgram, Verb, "--socket", parts.Self.Socket];
            _ = await new BoundedCommand(command, environment, "/") { Driver = parts.Driver, Timeout = Longest }.RunAsync(cancel);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or DriverException or Win32Exception)
        {
            parts.Session.Parts.Logger.LogWarning("The interrupted take-over of a compose project will be retried: {Reason}", failure.Message);
        }
    }
}
