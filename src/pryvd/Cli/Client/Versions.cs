using System.CommandLine;
using Pryv.V1;
using Pryvd.Cli.Formatting;
using Pryvd.Model.Messages;

namespace Pryvd.Cli.Client;

/// <summary>Reads the retained versions of a component.</summary>
internal static class Versions
{
    public static Option<long?> Option(string name, string description) =>
        new(name) { Description = description, HelpName = "V" };

    public static Task<GetComponentHistoryReply> Read(Call call, string component, ReadMode mode) =>
        call.Read(options =>
            call.Daemon.Components.GetComponentHistoryAsync(
                new GetComponentHistoryRequest { Name = component, Mode = mode },
                options
            )
        );

    /// <exception cref="CliException">The version is not retained.</exception>
    public static ComponentVersion Find(GetComponentHistoryReply history, string component, long version) =>
        history.Versions.FirstOrDefault(item => item.Version == version)
        ?? throw new CliException(
            ExitCode.NotFound,
            $"Version {version} of {Visible.Sanitize(component)} is not retained; "
                + $"'{Suggestion.History.For(Visible.Sanitize(component))}' shows the retained versions."
        );
}
