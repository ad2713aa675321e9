using System.CommandLine;
using System.Text.Json.Nodes;
using Pryv.V1;
using Pryvd.Cli.Client;
using Pryvd.Cli.Compose;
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
        var at = PastTime.Option("Read from the newest copy or backup up to this time, such as '10 minutes ago'");
        var user = new Option<string?>("--user", "-u")
        {
            Description = "The owner of new files [default: the owner of their folder, or the service's user]",
            HelpName = "NAME",
        };
        var verb = new Verb(
            "cp",
            "Copy files and folders to or from a service, or out of a backup",
            "pryvd cp shop/web:/app/uploads ./uploads",
            "pryvd cp logo.png shop/web:/app/uploads",
            "pryvd cp shop/web:/app/uploads/logo.png . --at '10 minutes ago'",
            "pryvd cp shop/web:/app/uploads/2027 shop/web:/app/uploads --from 3f9c02ab"
        )
        {
            source,
            destination,
            from,
            at,
            user,
        };
        return verb.WithAction(globals, async call =>
        {
            var (first, second) = (Parse(call.Value(source)), Parse(call.Value(destination)));
            var copy = OlderCopy(call, call.Value(from), call.Value(at));
            if ((first.Service is null) == (second.Service is null) && (copy is null || first.Service is null))
            {
                throw CliException.Usage(
                    "Exactly one of the two paths must be in a service.",
                    "write it as shop/web:/app/file, and begin a local path that contains a colon with ./"
                );
            }

            if (copy is not null && first.Service is null)
            {
                throw CliException.Usage(
                    "Copies and backups cannot be changed.",
                    $"omit {(copy.HasAtMs ? "--at" : "--from")} to write to the current data"
                );
            }

            var service = await ServiceNameResolver.ResolveAsync(call, call.Qualify(second.Service ?? first.Service!));
            if (copy is not null)
            {
                copy.Path = first.Path;
                copy.Instance = second.Service is null
                    ? service
                    : await ServiceNameResolver.ResolveAsync(call, call.Qualify(first.Service!));
            }

            var transfer = new FileTransfer(call, service, call.Value(user) ?? "");
            try
            {
                var written = (first.Service, second.Service) switch
                {
                    (null, _) => await transfer.UploadAsync(first.Path, second.Path),
                    (_, null) => await transfer.DownloadAsync(first.Path, second.Path, copy),
                    _ => await transfer.RestoreAsync(copy!, second.Path),
                };
                Print(call, transfer.Archive, second.Service is null ? written : $"{service}:{written}");
            }
            catch (Exception failure)
                when (transfer.Written.Count > 0 && failure is CliException or IOException or Grpc.Core.RpcException)
            {
                var reason = (failure as Grpc.Core.RpcException)?.Status.Detail ?? failure.Message;
                throw CliException.Failed(
                    Visible.Sanitize($"Only {string.Join(", ", transfer.Written)} got the files. {reason}")
                );
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
            {
                throw CliException.Failed($"The files were not copied: {Visible.Sanitize(failure.Message)}");
            }
        });
    }

    /// <summary>A single letter before the colon is a drive of Windows.</summary>
    public static (string? Service, string Path) Parse(string text)
    {
        var colon = text.IndexOf(':', StringComparison.Ordinal);
        var isLocal = colon < 1 || text[0] is '.' or '/' || (colon == 1 && OperatingSystem.IsWindows());
        if (text.Length == 0)
        {
            throw CliException.Usage("A path is empty.", "write . for the current folder");
        }

        return isLocal ? (null, text) : (text[..colon], colon + 1 < text.Length ? text[(colon + 1)..] : ".");
    }

    private static TakeFilesRequest? OlderCopy(Call call, string? id, string? time) =>
        (id, time) switch
        {
            (null, null) => null,
            (_, null) => new TakeFilesRequest { Copy = id },
            (null, _) => new TakeFilesRequest
            {
                AtMs = PastTime.Parse(time, call.Terminal.Clock.GetUtcNow(), call.Terminal.Zone).ToUnixTimeMilliseconds(),
            },
            _ => throw CliException.Usage("--from and --at both choose a copy.", "omit one of them"),
        };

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
