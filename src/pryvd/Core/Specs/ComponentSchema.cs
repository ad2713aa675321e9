using System.Text.Json;
using System.Text.Json.Nodes;
using Pryvd.Model.Schema;

namespace Pryvd.Specs;

/// <summary>Generates the JSON Schema of component files, for editors.</summary>
public static class ComponentSchema
{
    private static readonly JsonSerializerOptions Indented = new()
    {
        WriteIndented = true,
        Encoder = System.Text.Encodings.Web.JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    /// <summary>Returns the content of docs/component.schema.json, including the final newline.</summary>
    public static string Text()
    {
        var schema = new JsonObject
        {
            ["$schema"] = "https://json-schema.org/draft/2020-12/schema",
            ["title"] = "pryvd component file",
        };
        foreach (var (key, value) in SpecFields.Document.ToJsonSchema())
        {
            schema[key] = value?.DeepClone();
        }

        return schema.ToJsonString(Indented) + "\n";
    }
}
