using System.Text.Json;

namespace EndToEnd.Harness;

/// <summary>The exit code and output of a CLI command.</summary>
public sealed record CommandResult(string Line, int ExitCode, string Out, string Error)
{
    /// <summary>The document that -o json printed.</summary>
    public JsonElement Json
    {
        get
        {
            using var document = JsonDocument.Parse(Out);
            return document.RootElement.Clone();
        }
    }

    public CommandResult Ok() => Exits(0);

    /// <summary>Asserts the exit code. The failure message includes all output.</summary>
    public CommandResult Exits(int code)
    {
        Assert.True(ExitCode == code, $"expected exit code {code}: {this}");
        return this;
    }

    /// <summary>Asserts that the command failed with this exit code and an error that contains each of the texts.</summary>
    public CommandResult Refused(int code, params string[] expectedTexts)
    {
        Exits(code);

        // Notes, and the question that a command could not ask, come before the error.
        var hasError = Error.Split('\n').Any(line => line.StartsWith("error: ", StringComparison.Ordinal));
        Assert.True(hasError, $"expected an error: {this}");
        Assert.All(expectedTexts, text => Assert.Contains(text, Error, StringComparison.OrdinalIgnoreCase));
        return this;
    }

    public override string ToString() => $"{Line}\nexit code {ExitCode}\n{Out}{Error}";
}
