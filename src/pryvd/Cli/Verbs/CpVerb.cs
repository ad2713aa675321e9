using System.CommandLine;
using System.Text.Json.Nodes;
using Pryvd.Cli.Client;
using Pryvd.Cli.Formatting;
using Pryvd.Cli.Parsing;
using Pryvd.Model;

namespace Pryvd.Cli.Verbs;

internal static class CpVerb
{
    public static Verb Create(GlobalOptions globals)
    {
        var source = new Argument<string>("SOURCE") { Description = "A local path, or SERVICE:PATH" };
        var destination = new Argument<string>("DESTINATION") { Description = "SERVICE:PATH, or a local path" };
        var from = new Option<string?>("--from")
        {
            Description = "Read from this older copy or backup, whose id 'pryvd data list' shows",
            HelpName = "COPY",
        };
        var user = new Option<string?>("--user", "-u")
        {
            Description = "Read and write as this user [default: the service's user]",
            HelpName = "NAME",
        };
        var verb = new Verb(
            "cp",
            "Copy files and folders to or from a service, or out of a backup",
            "pryvd cp shop/web:/app/uploads ./uploads",
            "pryvd cp logo.png shop/web:/app/uploads",
            "pryvd cp shop/web:/app/uploads/logo.png . --from 3f9c02ab"
        )
        {
            source,
            destination,
            from,
            user,
        };
        return verb.WithAction(globals, async call =>
        {
            var (first, second, copy) = (Parse(call.Value(source)), Parse(call.Value(destination)), call.Value(from));
            if ((first.Service is null) == (second.Service is null))
            {
                throw CliException.Usage(
                    "Exactly one of the two paths must be in a service.",
                    "write it as shop/web:/app/file, and begin a local path that contains a colon with ./"
                );
            }

            if (copy is not null && first.Service is null)
            {
                throw CliException.Usage("Copies and backups cannot be changed.", "omit --from to write to the current data");
            }

            var service = call.Qualify(first.Service ?? second.Service!);
            var transfer = new FileTransfer(call, service, call.Value(user) ?? "");
            try
            {
                var written = first.Service is null
                    ? $"{service}:{await transfer.UploadAsync(first.Path, second.Path)}"
                    : await transfer.DownloadAsync(first.Path, second.Path, copy);
                Print(call, transfer.Archive, written);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
            {
                throw CliException.Failed($"The copy is incomplete: {Visible.Sanitize(failure.Message)}");
            }
        });
    }

    /// <summary>A single letter before the colon is a drive of Windows.</summary>
    private static (string? Service, string Path) Parse(string text)
    {
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        var isLocal = colon < 1 || text[0] is '.' or '/' || (colon == 1 && OperatingSystem.IsWindows());
        if (text.Length == 0)
        {
            throw CliException.Usage("A path is empty.", "write . for the current folder");
        }

        return isLocal ? (null, text) : (text[..colon], colon + 1 < text.Length ? text[(colon + 1)..] : ".");
    }

    private static void Print(Call call, FileArchive archive, string written) =>
        call.Output.Print(
            new JsonObject
            {
                ["files"] = archive.Files,
                ["bytes"] = archive.Bytes,
                ["destination"] = written,
            },
            $"Copied {archive.Files} {(archive.Files == 1 ? "file" : "files")} ({Quantities.FormatApproximateSize(archive.Bytes)}) "
                + $"to {Visible.Sanitize(written)}."
        );
}
