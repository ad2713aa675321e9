using System.Text;
using Pryvd.Cli.Client;

namespace Pryvd.Cli.Setup;

/// <summary>Reads a password from the keyboard without showing it.</summary>
internal static class SudoPassword
{
    private const int MaxBytes = 1024;
    private const int ControlC = 3;
    private const int Backspace = 8;
    private const int Delete = 127;

    public static string Ask(Terminal terminal, string account)
    {
        var typed = new List<byte>();
        using (var raw = new RawTerminal(() => { }))
        {
            terminal.Error.Write($"Password of {account} for sudo: ");
            terminal.Error.Flush();
            for (int key; typed.Count < MaxBytes && (key = raw.Keys.ReadByte()) is not (< 0 or '\r' or '\n'); )
            {
                switch (key)
                {
                    case ControlC:
                        throw new OperationCanceledException();
                    case Backspace or Delete:
                        typed = [.. typed.SkipLast(1)];
                        break;
                    default:
                        typed.Add((byte)key);
                        break;
                }
            }
        }

        terminal.Error.WriteLine();
        return Encoding.UTF8.GetString([.. typed]);
    }
}
