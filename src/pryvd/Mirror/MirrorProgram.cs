using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Pryvd.Mirror.Files;
using Pryvd.Mirror.Fuse;
using Pryvd.Mirror.Receiver;
using Pryvd.Mirror.Sender;
using Pryvd.Mirror.Views;

namespace Pryvd.Mirror;

/// <summary>The entry point of the mirror's processes. Only the daemon starts them.</summary>
internal static class MirrorProgram
{
    public const string Verb = "mirror-process";
    public const string Send = "send";
    public const string Receive = "receive";
    public const string Unmount = "unmount";

    /// <summary>Begins an optional last argument, by which the daemon recognizes the processes of an earlier installation.</summary>
    public const string BuildPrefix = "--build=";

    /// <summary>Begin the sender's optional arguments for its <see cref="ChangeLogOptions"/>.</summary>
    public const string ChangesPrefix = "--changes=",
        AfterPrefix = "--after=",
        PeriodPrefix = "--period-ms=";

    public static int Run(string[] arguments)
    {
        try
        {
            switch (Array.FindAll(arguments, argument => !argument.StartsWith("--", StringComparison.Ordinal)))
            {
                case [Send, var folder, var socket, .. var histories]:
                    SenderProcess.Run(folder, socket, histories.FirstOrDefault(), ChangeLogOptionsIn(arguments));
                    return 0;
                case [Receive, var listen, var socket] when IPEndPoint.TryParse(listen, out var address):
                    ReceiverProcess.Run(address, socket);
                    return 0;
                case [Unmount, var folder]:
                    FuseMount.RemoveDead(folder);
                    return 0;
                case [PatchProgram.Measure or PatchProgram.Write, var work, var tree, var from, var to, var marker]
                    when long.TryParse(from, out var later) && long.TryParse(to, out var point):
                    var readsDamage = Array.IndexOf(arguments, PatchProgram.DamageOption) >= 0;
                    return RunBriefly(() => PatchProgram.Compare(arguments[0], work, tree, later, point, marker, readsDamage));
                case [PatchProgram.Check, var folder, var patch]:
                    return RunBriefly(() => PatchProgram.PrintDamage(folder, patch));
                case [PatchProgram.Apply, var folder, var patch]:
                    return RunBriefly(() => PatchProgram.ApplyTo(folder, patch));
                case [TreeSize.Verb, var folder]:
                    return RunBriefly(() => TreeSize.Print(folder));
                default:
                    MirrorLog.Write(
                        $"Usage: pryvd {Verb} {Send} FOLDER SOCKET [HISTORY] | {Receive} ADDRESS:PORT SOCKET | {Unmount} FOLDER"
                    );
                    return 2;
            }
        }
        catch (Exception failure) when (failure is IOException or SocketException or UnauthorizedAccessException)
        {
            MirrorLog.Write($"The mirror could not start: {failure.Message}");
            return 1;
        }
    }

    private static ChangeLogOptions ChangeLogOptionsIn(string[] arguments)
    {
        return new(Find(ChangesPrefix), Number(AfterPrefix) ?? 0, Number(PeriodPrefix) ?? ChangeLogOptions.DefaultPeriodMs);

        string? Find(string prefix) =>
            Array.Find(arguments, argument => argument.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..];

        long? Number(string prefix) => long.TryParse(Find(prefix), CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    /// <summary>The daemon quotes the last line of such a process.</summary>
    private static int RunBriefly(Action work)
    {
        try
        {
            work();
            return 0;
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            Console.Error.WriteLine(failure.Message);
            return 1;
        }
    }
}
