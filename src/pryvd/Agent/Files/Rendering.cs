using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Fluid;
using Fluid.Values;
using Pryvd.Model.Components;
using Pryvd.Specs;

namespace Pryvd.Agent.Files;

/// <summary>Makes text from a template, within bounds: a wrong template fails, whatever it does.</summary>
internal static partial class Rendering
{
    public const int MostCharacters = 1 << 20;
    public static readonly TimeSpan Longest = TimeSpan.FromSeconds(2);

    /// <summary>Until a first template was rendered. The library has to be compiled for that, which takes long on a small machine that starts everything at once.</summary>
    private static readonly TimeSpan LongestAtFirst = TimeSpan.FromSeconds(20);

    private const int MostSteps = 1_000_000;
    private const int MostItems = 100_000;
    private const int DeepestCalls = 20;

    /// <summary>How the library begins when one of these is exceeded.</summary>
    private const string OverLimit = "The maximum ";

    private static readonly Lazy<TemplateOptions> Options = new(() => new TemplateOptionsBuilder()
        .WithStrictVariables().WithStrictFilters().WithMaxSteps(MostSteps).WithMaxOutputSize(MostCharacters).WithMaxCollectionSize(MostItems).WithMaxRecursion(DeepestCalls).Build());

    private static volatile bool _hasRendered;

    /// <summary>Parsed once for each text of a spec, as long as the spec is there.</summary>
    private static readonly ConditionalWeakTable<string, IFluidTemplate> Parsed = [];

    /// <exception cref="ConfigurationException">It failed; the message has line and cause.</exception>
    public static async Task<string> RunAsync(string template, IReadOnlyList<(string Name, FluidValue Value)> names, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var longest = _hasRendered ? Longest : LongestAtFirst;
        limit.CancelAfter(longest);
        try
        {
            var context = new TemplateContext(Options.Value) { CancellationToken = limit.Token };
            foreach (var (name, value) in names)
            {
                context.SetValue(name, value);
            }

            var text = await Parsed.GetValue(template, Template.Parse).RenderAsync(context).ConfigureAwait(false);
            _hasRendered = true;
            return text;
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new ConfigurationException($"it takes longer than {longest.TotalSeconds} s") { IsSlow = true };
        }
        catch (Exception failure) when (failure is not OperationCanceledException)
        {
            // Filters fail in many ways, and each is the template's fault.
            throw new ConfigurationException(Cause(template, failure)) { ExceedsLimit = ExceedsLimit(failure) };
        }
    }

    /// <summary>The template library has no exception type for its limits, only a common start of the message.</summary>
    private static bool ExceedsLimit(Exception failure) => failure.Message.StartsWith(OverLimit, StringComparison.Ordinal);

    private static string Cause(string template, Exception failure) => failure switch
    {
        ParseException => Template.Problem(template),
        FileNotFoundException => "templates cannot include other files; put the text into the template",
        FluidException when Named().Match(failure.Message) is { Success: true } name => IsWritten(template, name.Groups[2].Value)
            ? At(template, name.Groups[2].Value, $"there is no {name.Groups[1].Value} '{name.Groups[2].Value}'")
            : Unwritten(template),
        _ when ExceedsLimit(failure) => StatusNotes.TemplateRefused + failure.Message,
        ConfigurationException { Name: { } name } => IsWritten(template, name) ? At(template, name, failure.Message) : Unwritten(template),
        // The library may quote a value, which may be a secret. What stands in the template is none.
        _ => Quote().Replace(failure.Message, quote => template.Contains(quote.Groups[1].Value, StringComparison.Ordinal) ? quote.Value : "'...'"),
    };

    /// <summary>A name may be the value of a variable, which messages do not have.</summary>
    private static bool IsWritten(string template, string name) => Regex.IsMatch(template, $@"(?<![\w-]){Regex.Escape(name)}(?![\w-])", RegexOptions.CultureInvariant);

    /// <summary>Names the places that could be meant.</summary>
    private static string Unwritten(string template)
    {
        var places = Indexed().Matches(template).Select(found => found.Value).Distinct(StringComparer.Ordinal).ToList();
        return places.Count == 0 ? "a name that it makes from values does not exist" : At(template, places[0], $"there is nothing with the name that {string.Join(" or ", places)} comes to; 'pryvd var list' shows what is set");
    }

    /// <summary>The library says no line, but what is wrong has a name that stands there.</summary>
    private static string At(string template, string name, string cause)
    {
        var place = template.IndexOf(name, StringComparison.Ordinal);
        return place < 0 ? cause : $"line {template.AsSpan(0, place).Count('\n') + 1}: {cause}";
    }

    [GeneratedRegex("^Undefined (variable|filter) '(.+)'")]
    private static partial Regex Named();

    /// <summary>Such as <c>var[instance.node]</c>.</summary>
    [GeneratedRegex(@"\w[\w.-]*\[[^\]]*\]+")]
    private static partial Regex Indexed();

    [GeneratedRegex("'(.*)'", RegexOptions.Singleline)]
    private static partial Regex Quote();
}
