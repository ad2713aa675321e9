using System.Text;

namespace Pryvd.Cli.Formatting;

/// <summary>
/// Writes to a terminal and ignores I/O errors, so that a command that outlives its terminal loses only its output.
/// </summary>
internal sealed class BestEffortWriter(TextWriter terminal) : TextWriter
{
    public override Encoding Encoding => terminal.Encoding;

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void WriteLine(string? value) => Write(value + "\n");

    public override void Write(string? value) => Try(() => terminal.Write(value));

    public override void Flush() => Try(terminal.Flush);

    private static void Try(Action write)
    {
        try
        {
            write();
        }
        catch (IOException)
        {
            // The terminal has disconnected.
        }
    }
}
