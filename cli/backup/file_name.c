#include "cli/backup/file_name.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

static const char ending[] = ".backup", form[] = "%Y%m%dT%H%M%SZ";

void backup_cluster_of(const struct backup_head *head, char cluster[BACKUP_FILE_NAME_MAX])
{
    snprintf(cluster, BACKUP_FILE_NAME_MAX, "%s", head->cluster);
    for (char *at = cluster; *at != '\0'; at++) {
        if (!isalnum((unsigned char) *at) && *at != '-' && *at != '.') *at = '_';
    }
}

void backup_name_write(char name[BACKUP_FILE_NAME_MAX], const char *cluster, int64_t at)
{
    const time_t seconds = (time_t) at;
    char stamp[32] = "";
    struct tm utc;

    gmtime_r(&seconds, &utc);
    strftime(stamp, sizeof stamp, form, &utc);
    snprintf(name, BACKUP_FILE_NAME_MAX, "%.100s-%s%s", cluster, stamp, ending);
}

bool backup_name_read(const char *name, const char *cluster, int64_t *at)
{
    const size_t len = strlen(cluster);
    struct tm utc = { 0 };

    if (strncmp(name, cluster, len) != 0 || name[len] != '-') return false;
    const char *end = strptime(name + len + 1, form, &utc);
    if (end == NULL || strcmp(end, ending) != 0) return false;
    *at = (int64_t) timegm(&utc);
    return true;
}
