using Benchmarks.Scenarios;

namespace Benchmarks;

/// <summary>Rejects invalid options before anything is started.</summary>
internal static class OptionsCheck
{
    private static readonly string[] Products = ["pryvd", "etcd"];

    // The size of sockaddr_un.sun_path, minus the terminating zero, the process id, the cluster number and the socket name.
    private const int MaxDirectory = 107 - 24;

    /// <exception cref="BenchException">An option is invalid. The message names the valid values.</exception>
    public static void Check(BenchOptions options)
    {
        var scenarios = AllScenarios.List.Select(s => s.Name).ToArray();
        Require(options.Only.All(scenarios.Contains), $"--only takes {string.Join(", ", scenarios)}");
        Require(
            options.Products.Count > 0 && options.Products.All(Products.Contains),
            $"--products takes {string.Join(", ", Products)}"
        );
        Require(options.Pairs is > 0 and <= 1_000, "--pairs takes 1 to 1000");
        Require(options.Faults is > 0 and <= 1_000, "--faults takes 1 to 1000");
        Require(options.Vars is > 0 and <= Pryvd.Commands.Limits.Vars, $"--vars takes 1 to {Pryvd.Commands.Limits.Vars}");
        Require(options.Span.TotalSeconds is > 0 and <= 3_600, "--seconds takes up to 3600");
        Require(options.WarmUp.TotalSeconds is >= 0 and <= 3_600, "--warmup takes up to 3600");
        Require(
            options.Directory.Length <= MaxDirectory,
            $"--dir takes a path of at most {MaxDirectory} characters, because Unix sockets are created in it"
        );
        CheckProgram(options.Pryvd);
    }

    /// <inheritdoc cref="Check"/>
    public static void CheckProgram(string path) =>
        Require(File.Exists(path), $"{path} does not exist; build it with 'make publish' and pass its path");

    private static void Require(bool condition, string error)
    {
        if (!condition)
        {
            throw new BenchException(error);
        }
    }
}
